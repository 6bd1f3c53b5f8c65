/** Tests that `ringlet/query` finds what a user types, and that no input becomes query syntax. */
import { describe, expect, it } from "vitest";
import { tagQuery, textQuery } from "../../../../src/adapters/query.ts";
import { connect } from "./search-client.ts";

const utf8 = (text: string) => Buffer.from(text).toString("latin1");
const DIALECTS = [1, 2, 3, 4];

async function withNotes(options = "") {
  const run = connect();
  await run(`FT.CREATE i ${options} SCHEMA title TEXT my-body TEXT tag TAG owner TAG`);
  const put = (key: string, ...fields: string[]) => run(["HSET", key, ...fields.map(utf8)]);
  await put("a", "title", "COVID-19 vaccines", "my-body", "Write to a@example.org", "owner", "me");
  await put("b", "title", "Running shoes", "tag", "a@example.org,New York,C:\\dir", "owner", "me");
  await put("c", "title", "東京都の天気", "my-body", "我喜欢北京大学", "owner", "me");
  await put("secret", "title", "covid 19 running 東京", "tag", "x", "owner", "other");
  const find = async (clause: string, dialect: number) => {
    const query = utf8(`(@owner:{me}) ${clause}`);
    const reply = await run(["FT.SEARCH", "i", query], `NOCONTENT DIALECT ${dialect}`);
    expect(reply, query.slice(0, 200)).toBeInstanceOf(Array);
    return (reply as string[]).slice(1).sort().join("");
  };
  return { run, put, find };
}

describe.each(DIALECTS)("in dialect %i", (dialect) => {
  it("textQuery() finds all words of the input", async () => {
    const { find } = await withNotes();
    const cases: [string, string][] = [
      [textQuery("covid-19"), "a"],
      [textQuery("a@example.org"), "a"],
      [textQuery(' "shoe"  -run\\ '), "b"],
      [textQuery("shoes | covid"), ""],
      [textQuery("東京都"), "c"],
      [textQuery("北京大学\u3000天気"), "c"],
      [textQuery("example", { fields: ["title"] }), ""],
      [textQuery("example covid", { fields: ["title", "my-body"] }), "a"],
      [textQuery("covid example", { fields: ["title"] }), ""],
      [textQuery("running sh", { prefix: true }), "b"],
      [textQuery("running sh ", { prefix: true }), ""],
      [textQuery("shoes runs", { prefix: true, fields: ["title"] }), "b"],
      [textQuery("北京大", { prefix: true }), "c"],
      [textQuery("北", { prefix: true }), "c"],
      [textQuery(""), ""],
      [textQuery("*"), ""],
      [textQuery("？\u3000。", { prefix: true }), ""],
      [textQuery("the covid"), "a"],
    ];
    for (const [query, keys] of cases) expect(await find(query, dialect), query).toBe(keys);
  });

  it.each(["", "NOOFFSETS"])("textQuery() separates unspaced words %s", async (options) => {
    const { find, put } = await withNotes(options);
    await put("d", "title", "上海明天的天气很好", "owner", "me");
    await put("e", "title", "使用Python开发的分布式数据库客户端", "owner", "me");
    const cases = { 上海天气: "d", python客户端: "e", 東京天気: "c", 上海大学: "" };
    for (const [input, keys] of Object.entries(cases)) {
      expect(await find(textQuery(input), dialect), input).toBe(keys);
      expect(await find(textQuery(input, { prefix: true, fields: ["title"] }), dialect)).toBe(keys);
    }
    expect(await find(textQuery("客户端pyt", { prefix: true }), dialect)).toBe("e");
  });

  it.each(["", "STOPWORDS 0", "STOPWORDS 2 the plumber"])(
    "textQuery() finds a text while a stop word is typed %s",
    async (options) => {
      const { find, put } = await withNotes(options);
      await put("d", "title", "call the plumber with Ada", "owner", "me");
      const typed = (input: string) => find(textQuery(input, { prefix: true }), dialect);
      for (const input of ["call the", "call the plumber", "call WIT", "call with ad"])
        expect(await typed(input), input).toBe("d");
      expect(await typed("call theo")).toBe("");
      expect(await typed("shoes th")).toBe(options === "" ? "b" : "");
    },
  );

  it("tagQuery() finds a whole tag or its prefix", async () => {
    const { find } = await withNotes();
    for (const tag of ["a@example.org", " new york ", "C:\\dir"]) {
      expect(await find(tagQuery("tag", tag), dialect), tag).toBe("b");
    }
    expect(await find(tagQuery("tag", "a@ex", { prefix: true }), dialect)).toBe("b");
    for (const tag of ["", "*", "a@ex*", "new york|x", "x".repeat(5_000_000)]) {
      expect(await find(tagQuery("tag", tag), dialect)).toBe("");
    }
  });
});

const PIECES = [
  ...Array.from({ length: 128 }, (_, code) => String.fromCharCode(code)),
  ...["the", "covid", "19", "-1", "1.5", "w'", "ismissing(", "@owner:{other}", ")|(", "=>", "$p"],
  ...[
    "[KNN",
    "\\\\",
    "%%",
    "東京",
    "東",
    "，",
    "—",
    "’",
    "\u3000",
    "\u00a0",
    "\u0301",
    "\ud83d",
    "👍🏽",
  ],
];

it.each(["", "NOOFFSETS"])("no input causes an error or escapes a filter %s", async (options) => {
  const { find, put } = await withNotes(options);
  let seed = 45;
  const random = (count: number) => (seed = (seed * 48_271) % 0x7fffffff) % count;
  const piece = () => PIECES[random(2) ? random(128) : 128 + random(PIECES.length - 128)];
  const inputs = [
    ...PIECES,
    ...["", "the a", "(".repeat(1e6), "x ".repeat(1e6), "x".repeat(5e6), "東".repeat(1e5)],
    ...Array.from({ length: 250 }, () => Array.from({ length: 2 + random(6) }, piece).join("")),
  ];
  for (const [i, input] of inputs.entries()) {
    const dialect = DIALECTS[i % DIALECTS.length]!;
    const prefix = random(2) === 0;
    for (const clause of [
      textQuery(input, { prefix }),
      textQuery(input, { prefix, fields: ["title"] }),
      tagQuery("tag", input, { prefix }),
    ]) {
      expect(await find(clause, dialect), clause).not.toContain("secret");
    }
    const tag = input.trim();
    if (tag === "" || tag.includes(",") || tag.length > 100) continue;
    await put("d", "tag", tag, "owner", "me");
    expect(await find(tagQuery("tag", input, { prefix }), dialect), input).toContain("d");
  }
});

it("a TEXT parameter is one word, as in Redis", async () => {
  const { run } = await withNotes();
  const count = (value: string) => run("FT.SEARCH i $q LIMIT 0 0 PARAMS 2 q", [value]);
  expect(await count("shoes")).toEqual([1]);
  expect(await count("running shoes")).toEqual([0]);
  expect(await count("a@example.org")).toEqual([0]);
});
