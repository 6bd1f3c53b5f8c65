// Checks that the kernel and the host take their common constants from src/base/layouts/.
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, it, onTestFinished } from "vitest";
import { inlineLayouts, kernelText } from "../../tools/layouts.mjs";
import { constantsIn, definedTwice, type Layouts } from "../architecture/shared-constants.ts";
import { readSources } from "../architecture/source.ts";

/** The names that may have the same value on both sides, because the two cannot drift apart. */
const FIXED = [
  // ASCII characters.
  ...["CR", "DOLLAR", "LETTER_U", "LF", "LINE_FEED", "MINUS", "POINT", "STAR", "UNDERSCORE"],
  ...["ARRAY", "BULK", "ZERO"],
  // WebAssembly's page, AES's block, CRC-32's polynomial and SHA-1 in hexadecimal.
  ...["PAGE_BYTES", "BLOCK_BYTES", "POLYNOMIAL", "DIGEST_BYTES"],
  // The byte that ends a listpack or a ziplist of Redis.
  "END 255",
  // The digits of a double or a 64-bit integer, and the default COUNT of Redis's scans.
  ...["EXACT_DIGITS", "MAX_DIGITS", "DEFAULT_COUNT"],
];

/** The constants that have the same name and value by chance, and mean different things. */
const UNRELATED = [
  ...["CHUNK_BYTES 65536", "EXPIRY_BYTES 8", "FIRST_BYTES 16384", "HEAD_BYTES 16"],
  ...["HEADER_BYTES 12", "LONG_BYTES 32768", "MAX_GROUPS 64", "MAX_NAME_BYTES 32"],
  ...["MAX_RECORD_BYTES 65536", "MAX_SKEW_MS 10000", "MOST 2147483647", "PAUSE_MS 1000"],
  ...["PIECE_BYTES 262144", "RANGE_BYTES 40", "MAX_STRING_BYTES 1048576", "SLACK_BYTES 64"],
];

/** The same, for a constant whose namesake on the other side comes from a layout. */
const UNRELATED_TO_LAYOUTS = [
  "src/autopilot/bootstrap.ts ORIGIN_BYTES",
  "src/cli/snapshot/file.ts VERSION",
  "src/local/stored/records.ts VERSION",
  "src/runtime/node/bucket/backed-up-node.ts ID_BYTES",
  "src/runtime/node/bucket/envelope-sealer.ts VERSION",
  "src/runtime/web/offline/indexed-db.ts VERSION",
  "src/scripts/lua-runner.ts STATUS_DONE",
  "src/strict/machine/archive-source.ts ID_BYTES",
];

/** Real copies that do not use the layouts yet. Do not add to this list. */
const COPIES = [
  "assembly/kernel/collections/element.ts LONG",
  "src/rdb/read-stream.ts ID_BYTES",
  "src/commands/stream/items.ts LONG",
];

const pathOf = (path: string) => fileURLToPath(new URL(`../../${path}`, import.meta.url));

const layouts: Layouts = {};
for (const file of readdirSync(pathOf("src/base/layouts"))) {
  Object.assign(layouts, await import(pathOf(`src/base/layouts/${file}`)));
}

function sourcesIn(folder: string) {
  const all = readSources(pathOf(folder), (path, text) => ({ path: `${folder}/${path}`, text }));
  return [...all].filter(({ path }) => !/\/generated\/|^src\/base\/layouts\//.test(path));
}

describe("the sources", () => {
  const sides = [sourcesIn("assembly"), sourcesIn("src")];

  it("define no constant in both the kernel and the host", () => {
    const [kernel, host] = sides.map((sources) =>
      sources.flatMap(({ path, text }) => constantsIn(path, text, layouts)),
    );
    expect(Math.min(kernel!.length, host!.length)).toBeGreaterThan(1000);
    const allowed = new Set([...FIXED, ...UNRELATED, ...UNRELATED_TO_LAYOUTS, ...COPIES]);
    const found = definedTwice(kernel!, host!, layouts)
      .filter(({ path, name, value }) =>
        [name, `${name} ${value}`, `${path} ${name}`].every((key) => !allowed.has(key)),
      )
      .map(({ path, name, value }) => `${path}: ${name} = ${value}`);
    const advice =
      "Define these constants in src/base/layouts/. If they are unrelated, rename one of them";
    expect(found, advice).toEqual([]);
  });

  it("use every layout in both the kernel and the host", () => {
    for (const sources of sides) {
      const used = new Set(sources.flatMap(({ text }) => text.match(/\b[A-Z_]+(?=[.[]\w)/g) ?? []));
      expect(Object.keys(layouts).filter((name) => !used.has(name))).toEqual([]);
    }
  });
});

describe("a constant", () => {
  const LAYOUTS = { LINK_FLAG: { noRoom: 8 } };
  const reported = (kernel: string, host: string) =>
    definedTwice(
      constantsIn("kernel", kernel, LAYOUTS),
      constantsIn("host", host, LAYOUTS),
      LAYOUTS,
    ).map(({ path }) => path);

  it.each([
    ["export const A: u32 = 1 << 4;", "const B = 8;\nconst A = 2 * B;", ["kernel", "host"]],
    ["const A_NO_ROOM: i32 = -1;", "const A = { b: 0, noRoom: -1 } as const;", ["kernel", "host"]],
    ["const A: u8 = <u8>LINK_FLAG.noRoom;", "const A = 0x08;", ["host"]],
    ["const LINK_NO_ROOM: u32 = 8;", "", ["kernel"]],
    ["", "export const LINK_FLAG = {\n  /** Note: full. */\n  noRoom: 8,\n} as const;", ["host"]],
  ])("is reported for %j and %j", (kernel, host, sides) => {
    expect(reported(kernel, host)).toEqual(sides);
  });

  it("is not reported if both sides take it from a layout, or if the values differ", () => {
    expect(reported("const A: u32 = LINK_FLAG.noRoom;", "const A = LINK_FLAG.noRoom;")).toEqual([]);
    expect(reported("const A: u32 = 1;", "const A = 2;")).toEqual([]);
  });
});

describe("the build", () => {
  it("gives each field the kernel's type for its value", () => {
    const text = kernelText("a.ts", { A: { b: 2 ** 32 - 1, c: -1, d: 0.5 } });
    expect(text.match(/\w+: .*;/g)).toEqual([
      "b: u32 = 4294967295;",
      "c: i32 = -1;",
      "d: f64 = 0.5;",
    ]);
  });

  it.each([{ A: 1 }, { A: { b: "1" } }, { A: { b: 2 ** 32 } }])("rejects the export %j", (bad) => {
    expect(() => kernelText("a.ts", bad)).toThrow("layouts: A");
  });

  it("inlines the fields of imported layouts, and of no other object", async () => {
    const dist = mkdtempSync(join(tmpdir(), "ringlet-layouts-"));
    onTestFinished(() => rmSync(dist, { recursive: true }));
    writeFileSync(join(dist, "same.js"), 'export { RAN } from "./base/layouts/calls.js";');
    writeFileSync(join(dist, "other.js"), "export const RAN = { unknown: 5 };");
    const { transform } = await inlineLayouts(dist);
    const code = "[1 - RAN.unknown, a.RAN.host, MY_RAN.host, RAN[b]];";
    const inlined = (from: string) =>
      transform(`import { RAN } from "${from}";\n${code}`, join(dist, "a.js")).split("\n")[1];
    expect(inlined("./base/layouts/calls.js")).toBe(code.replace("RAN.unknown", "(-1)"));
    expect(inlined("./same.js")).toBe(code.replace("RAN.unknown", "(-1)"));
    expect(inlined("./other.js")).toBe(code);
  });
});
