// Tests languages, unspaced text and Unicode through the commands of a node.
import { describe, expect, it } from "vitest";
import { LOG_VERSION } from "../../../../src/base/log-version.ts";
import { loadStemmers } from "../../../../src/runtime/node/wasm/search.ts";
import { Analyzers, analyzerOf } from "../../../../src/search/text/analyzer.ts";
import { LANGUAGES } from "../../../../src/search/text/languages.ts";
import { Stemmers } from "../../../../src/search/text/stems.ts";
import { decode, encode } from "../../../../src/search/text/unicode.ts";
import { Random } from "../../../../src/sim/random.ts";
import { Member } from "../../strict/machine-under-test.ts";
import { connect, type Run } from "../commands/search-client.ts";

const failure = (text: string) => ({ error: expect.stringContaining(text) });

/** Returns the sorted keys that a query finds in the index `i`, separated by spaces. */
async function found(run: Run, query: string, options = ""): Promise<string> {
  const reply = await run("FT.SEARCH i", [encode(query)], `NOCONTENT DIALECT 2 ${options}`);
  expect(reply, query).toBeInstanceOf(Array);
  return (reply as string[]).slice(1).sort().join(" ");
}

describe.each([
  [
    "LANGUAGE German",
    "Was will er in den alten Häusern der Hauptstraße?",
    ["haus", "ALTE", "hauptstrasse", "was will", '"was will er"', "Ha\u0308usern"],
    ["hau", '"haus"'],
  ],
  [
    "LANGUAGE russian",
    "«Ёлки» — новые книги",
    ["елка", "ЁЛКИ", "книга", '"елки новые"', "ёл*", "новые—книги"],
    ["кни", "книга—стол"],
  ],
  ["LANGUAGE greek", "Οι δρόμοι της πόλης", ["ΔΡΟΜΟΣ", "δρόμος", '"ΤΗΣ"', "πόλη"], ["δρο"]],
  [
    "LANGUAGE turkish",
    "İstanbul ISPARTA kitapları",
    ["istanbul", "ısparta", "Isparta", "KİTAP", "I\u0307STANBUL"],
    ['"isparta"'],
  ],
  ["LANGUAGE french", "L’été, nous avons mangé", ["été", "mangées", "l'été"], ["ete"]],
  [
    "LANGUAGE french FOLDACCENTS",
    "L’été, nous avons mangé",
    ["ete", "mangées", '"avons mange"'],
    ["eta"],
  ],
  [
    "FOLDACCENTS",
    "Cafés in Łódź, Ærø, йод, οδός",
    ["cafe", "CAFÉ", "lodz", "aero", "lod*", "οδος"],
    ["иод"],
  ],
  ["LANGUAGE malay", "makanan", ["makan"], ["mak"]],
  [
    "",
    "Café İzmir Donau\u00addampfer ﬁnal\u00a0word",
    ["cafe\u0301", "izmir", "donaudampfer", "final", "word"],
    ["cafe"],
  ],
  [
    "",
    "我喜欢北京的秋天。新款iPhone手机，第3代",
    [
      "北京",
      "京",
      "我",
      "天",
      "秋天 北京",
      "北京的秋天",
      "北京，秋天",
      "iphone",
      "款iPhone手",
      "第3代",
      '"秋天 新款"',
      "北京*",
      "*京的*",
      "%北京%",
      "新款iph*",
      "w'*北京*'",
      "w'北??秋'",
      "w'我*秋?'",
    ],
    ["北秋", "北京秋天", "天新", "南", "第3机", '"新款 秋天"', "-北京", "w'北?秋'", "w'秋*我'"],
  ],
  [
    "LANGUAGE chinese",
    "维生素A 𠮷野家 running",
    ["a", "维生素A", "𠮷", "𠮷野", "run"],
    ["维生素B"],
  ],
  ["NOOFFSETS", "我喜欢北京的秋天", ["北京的秋天"], ["北京秋天"]],
  [
    "LANGUAGE japanese",
    "東京の「ｶﾞｲﾄﾞブック」をＡＢＣで買いました",
    ["ガイド", "カ\u3099イト\u3099", "東京", "abc", "買い", "ガ"],
    ["カイト", "カ", "京都"],
  ],
  [
    "",
    "서울에서 만나요".normalize("NFD"),
    ["서울", "울", "만나", '"서울에서 만나요"', "서울".normalize("NFD")],
    ["우", "서만"],
  ],
  ["LANGUAGE thai", "ฉันชอบกินข้าวผัด", ["ข้าว", "กิน", "ชอบ ผัด"], ["ขาว", "กัน"]],
])("an index with the options %j and the text %j", (options, text, matching, others) => {
  it("finds the text by its words only, and frees its terms with it", async () => {
    const run = connect();
    expect(await run(`FT.CREATE i ${options} SCHEMA t TEXT`)).toBe("OK");
    await run("HSET k t", [encode(text)]);
    for (const query of matching) expect(await found(run, query), query).toBe("k");
    for (const query of others) expect(await found(run, query), query).toBe("");
    await run("DEL k");
    const info = (await run("FT.INFO i")) as unknown[];
    expect(info[info.indexOf("num_records") + 1]).toBe(0);
  });
});

it("accepts every language, and refuses others with the list of names", async () => {
  const run = connect();
  for (const name of LANGUAGES) {
    expect(await run(`FT.CREATE ${name} LANGUAGE ${name.toUpperCase()} SCHEMA t TEXT`)).toBe("OK");
  }
  await run("HSET k t Ringlets");
  for (const name of LANGUAGES)
    expect(await run(`FT.SEARCH ${name} Ringlets NOCONTENT`)).toEqual([1, "k"]);
  for (const command of ["FT.SEARCH german x", "FT.AGGREGATE german x", "FT.CREATE other"]) {
    expect(await run(`${command} LANGUAGE de`)).toEqual(failure(LANGUAGES.join(", ")));
  }
});

it.each([
  ["HASH", "lang", "t", (lang: string, t: string) => ["lang", lang, "t", t]],
  ["JSON", "$.lang", "$.t", (lang: string, t: string) => ["$", JSON.stringify({ lang, t })]],
])("LANGUAGE_FIELD selects the stemmer of each %s document", async (on, field, path, words) => {
  const run = connect();
  const put = (key: string, language: string, text: string) =>
    run(on === "JSON" ? "JSON.SET" : "HSET", key, words(language, text).map(encode));
  await run(`FT.CREATE i ON ${on} LANGUAGE_FIELD ${field} SCHEMA ${path} AS t TEXT`);
  await put("de", "GERMAN", "was alte Kinder");
  await put("en", "unknown", "was Kinder running");
  await put("tr", "turkish", "Irmak kitapları");
  expect(await found(run, "kinder")).toBe("de en");
  expect(await found(run, "run")).toBe("en");
  expect(await found(run, "alten kindes", "LANGUAGE german SLOP 0")).toBe("de");
  expect(await found(run, "was", "LANGUAGE german")).toBe("de");
  expect(await found(run, "ırmak")).toBe("tr");
  expect(await found(run, "kitap", "LANGUAGE turkish")).toBe("tr");
  await put("en", "german", "was Kinder running");
  expect(await found(run, "kindes", "LANGUAGE german")).toBe("de en");
  expect(await found(run, "run")).toBe("");
});

it("composed and decomposed tags match, unless they are CASESENSITIVE", async () => {
  const run = connect();
  await run("FT.CREATE i SCHEMA t TAG t AS exact TAG CASESENSITIVE");
  await run("HSET k t", [encode("Cafe\u0301")]);
  expect(await found(run, "@t:{café}")).toBe("k");
  expect(await found(run, "@exact:{Café}")).toBe("");
});

it("FT.INFO and FT._DUMP show the language options", async () => {
  const run = connect();
  const options = "LANGUAGE german LANGUAGE_FIELD lang FOLDACCENTS";
  await run(`FT.CREATE i ${options} SCHEMA t TEXT`);
  await run("FT.ALTER i SCHEMA ADD u TEXT");
  expect(String(await run("FT._DUMP"))).toContain(options.replaceAll(" ", ","));
  expect(String(await run("FT.INFO i"))).toMatch(
    /FOLDACCENTS.*default_language,german,language_field,lang/,
  );
  expect(await run("FT.EXPLAIN i Kinder")).toContain("+kind(expanded)");
});

it("strict databases use the earlier rules until log version 5, and then rebuild", () => {
  const member = new Member().begin().switchTo(LOG_VERSION.jsonAndSearch);
  member.run("FT.CREATE i LANGUAGE english SCHEMA t TEXT", "HSET k t 我喜欢北京");
  const count = (query: string, on = member) => on.read(`FT.SEARCH i ${query} LIMIT 0 0`);
  expect([count("北京"), count("我喜欢北京")]).toEqual(["*1\r\n:0\r\n", "*1\r\n:1\r\n"]);
  for (const option of ["LANGUAGE german", "LANGUAGE_FIELD l", "FOLDACCENTS"]) {
    expect(member.run(`FT.CREATE de ${option} SCHEMA t TEXT`)).toContain("needs log version 5");
  }
  member.switchTo(LOG_VERSION.trimPolicies);
  expect(member.run("FT.CREATE de LANGUAGE german SCHEMA t TEXT")).toBe("+OK\r\n");
  const copy = new Member();
  copy.machine.resume(
    Array.from(member.machine.parts(), (part) => part.slice()),
    member.machine.index,
  );
  expect([count("北京"), count("北京", copy)]).toEqual(["*1\r\n:1\r\n", "*1\r\n:1\r\n"]);
});

describe("the analyzer", () => {
  const index = {
    name: "i",
    on: "hash",
    prefixes: [""],
    score: 1,
    fields: [],
    unicode: true,
  } as const;
  const termsOf = (text: string) => {
    const terms: string[] = [];
    const words = analyzerOf(index).scan(encode(text));
    for (let term = words.next(); term !== undefined; term = words.next())
      terms.push(decode(term)!);
    return terms;
  };

  it("leaves the letters of Unicode 16 alone, whether or not the runtime knows them", () => {
    expect(termsOf("A\u1c89 \u{10d50} \u{105d2}\u0307")).toEqual([
      "a\u1c89",
      "\u{10d50}",
      "\u{105d2}\u0307",
    ]);
  });

  it("gives composed and decomposed text the same terms", () => {
    const random = new Random("normal forms");
    const characters = [..."aÉñǰİẞệЙёΐᾳがパヴ각서神北กิ้ 。-"];
    for (let i = 0; i < 500; i++) {
      const text = Array.from(
        { length: 6 },
        () => characters[random.below(characters.length)],
      ).join("");
      expect(termsOf(text.normalize("NFD")), text).toEqual(termsOf(text.normalize()));
    }
  });

  it("sorts up to 30 consecutive marks, and leaves more as they are written", () => {
    const marks = (pairs: number) => "\u0301\u0316".repeat(pairs);
    expect(termsOf(`X${marks(15)}`)).toEqual([`x${marks(15)}`.normalize()]);
    expect(termsOf(`X${marks(16)}`)).toEqual([`x${marks(16)}`]);
  });

  it("folds only the ASCII letters of a word of more than 16 KiB", () => {
    const word = "É".repeat(8192);
    expect(termsOf(`${word} AZ${word}`)).toEqual([word.toLowerCase(), `az${word}`]);
  });

  it("stems bytes that are not UTF-8 without an error", () => {
    const words = new Analyzers(index, new Stemmers(loadStemmers))
      .of("german")
      .scan("A\xff\xe4\xb8 \xe4\xb8\xad\xc3");
    const stems: unknown[] = [];
    while (words.next() !== undefined) stems.push(words.stem());
    expect(stems).toEqual(["a\xff\xe4\xb8", undefined, "\xc3"]);
  });
});
