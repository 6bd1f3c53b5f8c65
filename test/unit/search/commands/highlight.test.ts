/** Tests HIGHLIGHT and SUMMARIZE. */
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { LOG_VERSION } from "../../../../src/base/log-version.ts";
import { Member } from "../../strict/machine-under-test.ts";
import { connect } from "./search-client.ts";

const utf8 = (text: string) => Buffer.from(text).toString("latin1");
const decoded = (bytes: string) =>
  new TextDecoder("utf-8", { fatal: true }).decode(Buffer.from(bytes, "latin1"));
const fieldsOf = (reply: unknown) => (reply as string[][])[2]!;

/** Indexes one text, and returns a function that returns it as a query renders it. */
async function withText(text: string, schema = "SCHEMA t TEXT") {
  const run = connect();
  await run(`FT.CREATE i ${schema}`);
  await run(["HSET", "k", "t", utf8(text)]);
  const render = async (query: string, options = "HIGHLIGHT TAGS [ ]") =>
    decoded(fieldsOf(await run(["FT.SEARCH", "i", utf8(query)], options, "DIALECT 2"))[1]!);
  return Object.assign(render, { run });
}

describe("HIGHLIGHT", () => {
  it.each([
    ["run", "The [Runs] of a [running] red e\\-mail, red."],
    ['"running red"', "The Runs of a [running] [red] e\\-mail, [red]."],
    ["ru* runn*", "The [Runs] of a [running] red e\\-mail, red."],
    ["%rad% *ning", "The Runs of a [running] [red] e\\-mail, [red]."],
    ["th* | w'r?ns'", "The [Runs] of a running red e\\-mail, red."],
    ["e\\-mail ~red", "The Runs of a running [red] [e\\-mail], [red]."],
    ["red | -running", "The Runs of a running [red] e\\-mail, [red]."],
    ["*", "The Runs of a running red e\\-mail, red."],
  ])("marks the words that %s matches", async (query, expected) => {
    const render = await withText("The Runs of a running red e\\-mail, red.");
    expect(await render(query)).toBe(expected);
  });

  it("marks synonyms", async () => {
    const render = await withText("A Sofa or a couch");
    await render.run("FT.SYNUPDATE i seats couch sofa");
    expect(await render("couch")).toBe("A [Sofa] or a [couch]");
  });

  it("marks no other forms with VERBATIM or NOSTEM", async () => {
    const render = await withText("run runs");
    expect(await render("runs", "VERBATIM HIGHLIGHT")).toBe("run <b>runs</b>");
    expect(await (await withText("run runs", "SCHEMA t TEXT NOSTEM"))("run")).toBe("[run] runs");
  });

  it.each([
    ["LANGUAGE german", "Die Häuser am Haus", "haus", "Die [Häuser] am [Haus]"],
    ["LANGUAGE russian", "Новые Книги тут", "книга", "Новые [Книги] тут"],
    ["", "un cafe\u0301 noir", "café", "un [cafe\u0301] noir"],
    ["FOLDACCENTS", "un Café noir", "cafe", "un [Café] noir"],
    ["", "ทำงาน", "ท", "[ทำ]งาน"],
    ["", "京都と東京都の天気", "東京都", "京都と[東京都]の天気"],
    ["", "京都と東京都の天気", "京", "[京]都と東[京]都の天気"],
    ["", "京都と東京都の天気", "天気 東京都 京", "[京]都と[東京都]の[天気]"],
    ["", "用Redis存数据，数据库", "redis 数据", "用[Redis]存[数据]，[数据]库"],
  ])("marks text as it is written: %s %s for %s", async (options, text, query, expected) => {
    const render = await withText(text, `${options} SCHEMA t TEXT`);
    expect(await render(query)).toBe(expected);
  });

  it("applies to the TEXT fields that FIELDS names, by their name in the schema or reply", async () => {
    const run = connect();
    await run("FT.CREATE i SCHEMA t AS title TEXT b TEXT g TAG");
    await run("HSET k t fox b fox g fox");
    const fields = async (options: string) =>
      fieldsOf(await run("FT.SEARCH i @b:fox", options, "TAGS [ ]")).join(" ");
    expect(await fields("HIGHLIGHT")).toBe("t [fox] b [fox] g fox");
    expect(await fields("HIGHLIGHT FIELDS 1 title")).toBe("t [fox] b fox g fox");
    expect(await fields("RETURN 4 b b AS raw HIGHLIGHT FIELDS 1 b")).toBe("b [fox] raw fox");
    expect(await fields("RETURN 4 b title AS x HIGHLIGHT FIELDS 1 x")).toBe("b fox x [fox]");
    expect(await fields("HIGHLIGHT HIGHLIGHT FIELDS 1 b")).toBe("t <b>fox</b> b [fox] g fox");
    expect(await run("FT.SEARCH i fox NOCONTENT HIGHLIGHT")).toEqual([1, "k"]);
    await run("HELLO 3");
    expect(JSON.stringify(await run("FT.SEARCH i fox HIGHLIGHT"))).toContain("<b>fox</b>");
  });

  it("leaves invalid UTF-8 as it is", async () => {
    const { run } = await withText("");
    await run(["HSET", "k", "t", "a \xff\xa0 fox \xe3\x81 \0 b"]);
    const reply = await run("FT.SEARCH i fox HIGHLIGHT");
    expect(fieldsOf(reply)[1]).toBe("a \xff\xa0 <b>fox</b> \xe3\x81 \0 b");
  });

  it("marks the indexed strings within JSON, which stays valid", async () => {
    const run = connect();
    await run("FT.CREATE i ON JSON SCHEMA $.t AS t TEXT $.list AS list TEXT $.o[*].s AS s TEXT");
    const fox = '<a b="\\">fox</a>';
    const document = (word: string) => ({
      fox: "fox",
      t: `"x"\n${word}`,
      list: [word, null, ""],
      o: [{ s: word, other: "fox" }, { s: `${word}!` }],
    });
    await run(["JSON.SET", "k", "$", JSON.stringify(document("fox"))]);
    const value = async (options: string) =>
      fieldsOf(await run("FT.SEARCH i fox HIGHLIGHT TAGS", ['<a b="\\">', "</a>"], options))[1]!;
    expect(JSON.parse(await value(""))).toEqual(document(fox));
    expect(JSON.parse(await value("DIALECT 3"))).toEqual([document(fox)]);
    expect(await value("RETURN 1 t")).toBe(`"x"\n${fox}`);
    expect(await value("RETURN 3 $.o[1].s AS x")).toBe(`${fox}!`);
    expect(await value("RETURN 1 $.fox")).toBe("fox");
    expect(JSON.parse(await value("RETURN 1 list"))).toEqual([fox, null, ""]);
    expect(JSON.parse(await value("RETURN 1 s DIALECT 3"))).toEqual([fox, `${fox}!`]);
  });

  it("fails if the tags make the reply too large", async () => {
    const { run } = await withText("x ".repeat(20_000));
    await run("CONFIG SET client-output-buffer-limit", ["normal 1mb 0 0"]);
    const reply = await run("FT.SEARCH i x HIGHLIGHT TAGS", "<".repeat(1024), ">");
    expect(JSON.stringify(reply).slice(0, 200)).toContain("the result needs more than");
  });

  it("counts each JSON string against the limit of the reply", async () => {
    const run = connect();
    await run("FT.CREATE i ON JSON SCHEMA $.list AS list TEXT");
    await run(["JSON.SET", "k", "$", JSON.stringify({ list: Array(10_000).fill("x") })]);
    await run("CONFIG SET client-output-buffer-limit", ["normal 1mb 0 0"]);
    const reply = await run("FT.SEARCH i x HIGHLIGHT");
    expect(JSON.stringify(reply).slice(0, 200)).toContain("the result needs more than");
  });

  it("is displayed safely by the function in the docs", async () => {
    const page = readFileSync(
      new URL("../../../../docs/features/search.md", import.meta.url),
      "utf8",
    );
    const toHtml = new Function(`${/^function toHtml.*?^}/ms.exec(page)![0]}; return toHtml`)();
    const render = await withText("<b>x</b> <mark> 'fox' & <img src=\"x\">");
    const marker = crypto.randomUUID();
    expect(toHtml(await render("fox", `HIGHLIGHT TAGS ${marker} ${marker}`), marker)).toBe(
      "&#60;b&#62;x&#60;/b&#62; &#60;mark&#62; &#39;<mark>fox</mark>&#39; &#38; &#60;img src=&#34;x&#34;&#62;",
    );
    expect(toHtml("a|<b", "|")).toBe("a<mark>&#60;b</mark>");
  });
});

describe("SUMMARIZE", () => {
  const filler = "one two three four five six seven eight nine ten";
  const story = `${filler} fox ${filler} dog\n\n barks, fox ${filler} dog ${filler}`;

  it("returns the fragments with the most distinct terms, in the order of the text", async () => {
    const render = await withText(story);
    expect(await render("fox dog", "SUMMARIZE LEN 4 FRAGS 2 SEPARATOR |")).toBe(
      "nine ten fox one two|ten dog barks, fox one|",
    );
    expect(await render("fox dog", "SUMMARIZE FRAGS 1 LEN 0 HIGHLIGHT")).toBe(
      "<b>dog</b> barks, <b>fox</b>... ",
    );
  });

  it("returns the start of a text without matches", async () => {
    const render = await withText(story);
    expect(await render("*", "SUMMARIZE LEN 1")).toBe("one two three four five");
    expect(await render("*", "SUMMARIZE LEN 1 HIGHLIGHT")).toBe("one two three four five");
    expect(await (await withText("word"))("*", "SUMMARIZE")).toBe("word");
    expect(await (await withText("東京の天気"))("*", "SUMMARIZE")).toBe("東京の天気");
  });

  it("cuts text without spaces between characters", async () => {
    const render = await withText("今日は朝から東京都の天気がとても良いです");
    expect(await render("東京都", "SUMMARIZE LEN 4 HIGHLIGHT")).toBe(
      "は朝から<b>東京都</b>の天気が... ",
    );
  });

  it("ends a fragment after 64 matches", async () => {
    const render = await withText("x ".repeat(5000));
    expect(await render("x", "SUMMARIZE FRAGS 1 LEN 0")).toBe(`${"x ".repeat(63)}x... `);
  });

  it("never cuts a character, a combining sequence or an emoji sequence", async () => {
    const characters = [
      "𠮷",
      "か\u3099",
      "葛\u{e0100}",
      "e\u0301",
      "👨‍👩‍👧",
      "#️⃣",
      "🇯🇵",
      "น้ำ",
      "à",
      " ",
    ];
    const { run } = await withText("");
    const segmenter = new Intl.Segmenter();
    let seed = 1;
    const character = () => characters[(seed = (seed * 48_271) % 0x7fffffff) % characters.length];
    const part = () => Array.from({ length: 12 }, character).join("");
    for (let round = 0; round < 200; round++) {
      const text = `${part()} fox${round % 3 ? " " : "#️⃣"}${part()}`.replace(/ +/g, " ");
      await run(["HSET", "k", "t", utf8(text)]);
      const options = `SUMMARIZE FRAGS 1 LEN ${round % 13} SEPARATOR`;
      const reply = await run("FT.SEARCH i", round % 4 ? "fox" : "*", options, [""]);
      const fragment = decoded(fieldsOf(reply)[1]!);
      const cuts = [...[...segmenter.segment(text)].map(({ index }) => index), text.length];
      const start = text.indexOf(fragment);
      expect(cuts, text).toEqual(expect.arrayContaining([start, start + fragment.length]));
    }
  });
});

it.each([
  ["FT.SEARCH i x HIGHLIGHT FIELDS 1 u", "No such property `u`"],
  ["FT.SEARCH i x HIGHLIGHT TAGS a", "TAGS: an argument is missing"],
  [`FT.SEARCH i x SUMMARIZE SEPARATOR ${"-".repeat(1025)}`, "at most 1024 bytes"],
  ["FT.SEARCH i x SUMMARIZE FRAGS 10001", "from 1 to 10000"],
  ["FT.SEARCH i x SUMMARIZE LEN -1", "from 0 to 10000"],
  ["FT.AGGREGATE i x HIGHLIGHT", "HIGHLIGHT is not supported"],
  ["FT.SEARCH nohl x HIGHLIGHT", "without NOOFFSETS and NOHL"],
  ["FT.SEARCH nooffsets x SUMMARIZE", "without NOOFFSETS and NOHL"],
])("invalid option %# is refused with its cause", async (command, message) => {
  const { run } = await withText("x");
  for (const name of ["nohl", "nooffsets"]) await run(`FT.CREATE ${name} ${name} SCHEMA t TEXT`);
  expect(JSON.stringify(await run(command))).toContain(message);
});

it("strict databases refuse both options until log version 5", () => {
  const member = new Member().begin().switchTo(LOG_VERSION.jsonAndSearch);
  member.run("FT.CREATE i NOHL SCHEMA t TEXT", "HSET k t fox");
  for (const option of ["HIGHLIGHT", "SUMMARIZE"]) {
    const search = `FT.SEARCH i fox ${option}`;
    expect(member.read(search)).toContain(`-ERR ${option} needs log version 5`);
  }
  expect(member.read("FT._DUMP")).not.toContain("NOHL");
  member.switchTo(LOG_VERSION.trimPolicies);
  expect(member.read("FT.SEARCH i fox HIGHLIGHT")).toContain("<b>fox</b>");
  member.run("FT.CREATE j NOHL SCHEMA t TEXT");
  expect(member.read("FT._DUMP")).toContain("NOHL");
});
