// Checks src/ and test/sim/ against the layer rules of ARCHITECTURE.md, and uses small bad sources to
// show that each rule detects violations.
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { beforeAll, describe, expect, it } from "vitest";
import { checkCheckers } from "../architecture/checkers.ts";
import { CLUSTER_ORDER, checkFolderOrder, RING_ORDER } from "../architecture/folder-order.ts";
import { checkGlobals } from "../architecture/globals.ts";
import {
  KERNEL_ORDER,
  parseAssembly,
  readAssembly,
  withoutExceptions,
} from "../architecture/kernel.ts";
import {
  checkCycles,
  checkExecution,
  checkImports,
  importedFile,
  LAYERS,
} from "../architecture/layers.ts";
import { checkModuleState } from "../architecture/module-state.ts";
import { SERVER_ORDER } from "../architecture/server-order.ts";
import {
  type ParsedSource,
  parseSource,
  readSources,
  type Source,
  type Violation,
} from "../architecture/source.ts";

/** Runs the single-file rules on each file, and the cross-file rules on all files. */
function check(parsed: Iterable<ParsedSource>): { sources: Source[]; found: Violation[] } {
  const sources: Source[] = [];
  const found: Violation[] = [];
  for (const source of parsed) {
    found.push(...checkGlobals(source), ...checkModuleState(source));
    const { path, text, imports } = source;
    sources.push({ path, text, imports });
  }
  found.push(
    ...checkImports(sources),
    ...checkCycles(sources),
    ...checkExecution(sources),
    ...checkCheckers(sources),
    ...checkFolderOrder(sources, CLUSTER_ORDER),
    ...checkFolderOrder(sources, RING_ORDER),
    ...checkFolderOrder(sources, SERVER_ORDER),
  );
  return { sources, found };
}

it("the diagram in ARCHITECTURE.md shows the layers in the enforced order", () => {
  const page = readFileSync(new URL("../../ARCHITECTURE.md", import.meta.url), "utf8");
  const rows = [...page.matchAll(/^ {4}[┌├└]─ .*─ (.*)$/gm)];
  expect(rows.flatMap(([, folders]) => folders!.split(/ +/)).reverse()).toEqual(LAYERS);
});

const folderAt = (path: string) => fileURLToPath(new URL(`../../${path}`, import.meta.url));

/** Reads src/, and the simulators of test/sim/ as if they were in src/sim/. */
function* sourcesAndSimulators(): Generator<ParsedSource> {
  yield* readSources(folderAt("src"), parseSource);
  yield* readSources(folderAt("test/sim"), (path, text) =>
    parseSource(`sim/${path}`, text.replaceAll("../src/", "")),
  );
}

describe("the sources in src/ and test/sim/", () => {
  let sources: Source[];
  let found: Violation[];
  beforeAll(() => {
    ({ sources, found } = check(sourcesAndSimulators()));
  });
  const isInSrc = (path: string) => existsSync(folderAt(`src/${path}`));

  it("follow every layer rule", () => {
    expect(sources.map((source) => source.path)).toEqual(
      expect.arrayContaining(["base/errors.ts", "sim/checkers/bucket.ts"]),
    );
    const said = found.map(
      (v) => `${isInSrc(v.path) ? "src" : "test"}/${v.path}:${v.line} [${v.rule}] ${v.message}`,
    );
    expect(said.join("\n")).toBe("");
  });

  it("have a simulator's file in src/ only if src/sim/sim.ts needs it", () => {
    const unused = new Map(sources.map((source) => [source.path, source]));
    const use = (path = "") => {
      const source = unused.get(path);
      unused.delete(path);
      for (const one of source?.imports ?? []) use(importedFile(source!, one));
    };
    use("sim/sim.ts");
    expect([...unused.keys()].filter((path) => path.startsWith("sim/") && isInSrc(path))).toEqual(
      [],
    );
  });
});

function checkAssembly(sources: readonly Source[]): Violation[] {
  return [...checkFolderOrder(sources, KERNEL_ORDER), ...checkCycles(withoutExceptions(sources))];
}

describe("the sources in assembly/", () => {
  it("follow the kernel's import order, and form no cycle", () => {
    const sources = readAssembly(fileURLToPath(new URL("../../assembly", import.meta.url)));
    expect(sources.map((source) => source.path)).toContain("kernel/feed.ts");
    const said = checkAssembly(sources).map((v) => `assembly/${v.path}:${v.line} ${v.message}`);
    expect(said.join("\n")).toBe("");
  });

  it.each<[string, Record<string, string>, string]>([
    [
      "an import from a later part",
      {
        "kernel/records/a.ts":
          '// @ts-ignore: decorator\n@inline\nfunction a(): void {}\nimport { b } from "../table/b";',
        "kernel/table/b.ts": "export const b: u32 = 1;",
      },
      "folder-order kernel/records/a.ts:4",
    ],
    [
      "an import from a file that is later in the order",
      {
        "kernel/table/a.ts":
          'import { b } from "../ring/b";\nimport { c } from "../ring/links/frames";',
        "kernel/ring/b.ts": "export const b: u32 = 1;",
        "kernel/ring/links/frames.ts": "export const c: u32 = 1;",
      },
      "folder-order kernel/table/a.ts:1",
    ],
    [
      "a cycle within a part",
      {
        "kernel/table/a.ts": 'import { b } from "./b"; export const a: u32 = b;',
        "kernel/table/b.ts": 'import { a } from "./a"; export const b: u32 = a;',
      },
      "cycle kernel/table/b.ts:1",
    ],
    [
      "a file outside the known folders",
      { "kernel/helpers/a.ts": "export const a: u32 = 1;" },
      "folder-order kernel/helpers/a.ts:1",
    ],
  ])("are reported for %s", (_, files, expected) => {
    const sources = Object.entries(files).map(([path, text]) => parseAssembly(path, text));
    expect(checkAssembly(sources).map((v) => `${v.rule} ${v.path}:${v.line}`)).toEqual([expected]);
  });
});

/** Returns the rules that the given files violate. */
function rulesBrokenBy(files: Readonly<Record<string, string>>): string[] {
  const parsed = Object.entries(files).map(([path, text]) => parseSource(path, text));
  return check(parsed).found.map((v) => `${v.rule} ${v.path}:${v.line}`);
}

describe("a source that breaks a rule is reported:", () => {
  it.each<[string, Record<string, string>, string]>([
    [
      "an import from a layer below",
      { "base/a.ts": 'import { b } from "../codec/b.ts";', "codec/b.ts": "export const b = 1;" },
      "layer-order base/a.ts:1",
    ],
    [
      "strict databases that import a door",
      {
        "strict/a.ts": 'import type { B } from "../doors/b.ts";',
        "doors/b.ts": "export type B = 1;",
      },
      "layer-order strict/a.ts:1",
    ],
    [
      "strict databases that import the server",
      {
        "strict/a.ts": 'import type { B } from "../server/commands/b.ts";',
        "server/commands/b.ts": "export type B = 1;",
      },
      "layer-order strict/a.ts:1",
    ],
    [
      "a command that is run outside the engine",
      { "strict/a.ts": "export const a = (row: any, call: any) => row.keyspace!.run(call);" },
      "execution-path strict/a.ts:1",
    ],
    [
      "a second Call class",
      { "strict/a.ts": "interface Call {}\nexport class A implements Call {}" },
      "execution-path strict/a.ts:2",
    ],
    [
      "an import of a type from a layer below",
      {
        "base/a.ts": 'import type { B } from "../codec/b.ts";',
        "codec/b.ts": "export type B = 1;",
      },
      "layer-order base/a.ts:1",
    ],
    [
      "a type import() from a layer below",
      {
        "base/a.ts": 'export type A = import("../codec/b.ts").B;',
        "codec/b.ts": "export type B = 1;",
      },
      "layer-order base/a.ts:1",
    ],
    [
      "a re-export from a layer below",
      {
        "node-lifecycle/a.ts": 'export * from "../doors/b.ts";',
        "doors/b.ts": "export const b = 1;",
      },
      "layer-order node-lifecycle/a.ts:1",
    ],
    [
      "a runtime that loads the migration at startup",
      {
        "runtime/a.ts": 'import { b } from "../migration/b.ts";',
        "migration/b.ts": "export const b = 1;",
      },
      "layer-order runtime/a.ts:1",
    ],
    [
      "raft importing anything but base",
      { "raft/a.ts": 'import { b } from "../codec/b.ts";', "codec/b.ts": "export const b = 1;" },
      "layer-order raft/a.ts:1",
    ],
    [
      "a folder that is not a layer",
      { "utils/a.ts": "export const a = 1;" },
      "unknown-layer utils/a.ts:1",
    ],
    ["a file outside of the layers", { "a.ts": "export const a = 1;" }, "unknown-layer a.ts:1"],
    [
      "an import without a file extension",
      { "base/a.ts": 'import { b } from "./b";', "base/b.ts": "export const b = 1;" },
      "import-form base/a.ts:1",
    ],
    [
      "an import of the package by its own name",
      { "cli/a.ts": 'import { loadCodec } from "ringlet/codec";' },
      "import-form cli/a.ts:1",
    ],
    [
      "a node: module in a neutral layer",
      { "store/a.ts": '\nimport { readFileSync } from "node:fs";' },
      "platform-module store/a.ts:2",
    ],
    [
      "an npm package in a neutral layer",
      { "doors/a.ts": 'import pino from "pino";' },
      "platform-module doors/a.ts:1",
    ],
    [
      "a dynamic import in a neutral layer",
      { "doors/a.ts": 'export const a = () => import("node:fs");' },
      "platform-module doors/a.ts:1",
    ],
    [
      "an import by a computed name",
      { "doors/a.ts": "export const a = (name: string) => import(name);" },
      "platform-module doors/a.ts:1",
    ],
    [
      "a cycle of imports",
      {
        "base/a.ts": 'import { b } from "./b.ts"; export const a = b;',
        "base/b.ts": 'import { c } from "./c.ts"; export const b = c;',
        "base/c.ts": 'import { a } from "./a.ts"; export const c = a;',
      },
      "cycle base/c.ts:1",
    ],
    [
      "a cycle of types",
      {
        "base/a.ts": 'import type { B } from "./b.ts"; export type A = B;',
        "base/b.ts": 'import type { A } from "./a.ts"; export type B = A;',
      },
      "cycle base/b.ts:1",
    ],
    [
      "a type from a folder further down in the cluster layer",
      {
        "cluster/placement/a.ts": 'import type { B } from "../quorum/b.ts"; export type A = B;',
        "cluster/quorum/b.ts": "export type B = 1;",
      },
      "folder-order cluster/placement/a.ts:1",
    ],
    [
      "an unknown folder in the ring",
      { "ring/helpers/a.ts": "export const a = 1;" },
      "folder-order ring/helpers/a.ts:1",
    ],
    [
      "a type from a later part of the server",
      {
        "server/tracking/a.ts": 'import type { B } from "../commands/b.ts"; export type A = B;',
        "server/commands/b.ts": "export type B = 1;",
      },
      "folder-order server/tracking/a.ts:1",
    ],
    [
      "a file without a place in the order of the server",
      { "server/helpers.ts": "export const a = 1;" },
      "folder-order server/helpers.ts:1",
    ],
    [
      "a checker of the simulator that names a type of the engine",
      {
        "store/a.ts": "export type A = 1;",
        "sim/checkers/b.ts": 'import type { A } from "../../store/a.ts"; export type B = A;',
      },
      "checker-shares-code sim/checkers/b.ts:1",
    ],
    [
      "a simulator checker that imports engine code indirectly",
      {
        "store/a.ts": "export const a = 1;",
        "sim/b.ts": 'import { a } from "../store/a.ts"; export const b = a;',
        "sim/checkers/c.ts": 'import { b } from "../b.ts"; export const c = b;',
      },
      "checker-shares-code sim/b.ts:1",
    ],
    [
      "a global timer in a runtime",
      { "runtime/web/a.ts": "export const a = () =>\n  setTimeout(() => {}, 1);" },
      "fakeable-timer runtime/web/a.ts:2",
    ],
    [
      "a timer of Node.js in the migration",
      { "migration/a.ts": 'import { setTimeout } from "node:timers/promises";' },
      "fakeable-timer migration/a.ts:1",
    ],
    ["let in a module", { "cli/a.ts": "export let a = 1;" }, "module-state cli/a.ts:1"],
    ["var in a module", { "base/a.ts": "var a = 1; export { a };" }, "module-state base/a.ts:1"],
    ["a Map in a module", { "base/a.ts": "const seen = new Map();" }, "module-state base/a.ts:1"],
    [
      "a static that can change",
      { "base/a.ts": "export class A {\n  static #count = 0;\n}" },
      "module-state base/a.ts:2",
    ],
    [
      "a static collection",
      { "base/a.ts": "export class A { static readonly all = new Set<A>(); }" },
      "module-state base/a.ts:1",
    ],
    [
      "an element of a module's array being assigned",
      { "base/a.ts": "const A = [0];\nexport const f = () => {\n  A[0] = 1;\n};" },
      "module-state base/a.ts:3",
    ],
    [
      "a counter in a module's object",
      { "base/a.ts": "const A = { n: 0 };\nexport const f = () => A.n++;" },
      "module-state base/a.ts:2",
    ],
    [
      "a call that changes a module's array",
      { "base/a.ts": "const A: number[] = [];\nexport const f = () => A.push(1);" },
      "module-state base/a.ts:2",
    ],
    [
      "a property of an import being assigned",
      {
        "base/a.ts": 'import { B } from "./b.ts";\nB.n = 1;',
        "base/b.ts": "export const B = { n: 0 };",
      },
      "module-state base/a.ts:2",
    ],
  ])("%s", (_, files, expected) => {
    expect(rulesBrokenBy(files)).toEqual([expected]);
  });

  it.each([
    "Buffer.from([])",
    "process.env",
    "Deno.env",
    "Bun.version",
    "Date.now()",
    "Date['now']()",
    "new Date()",
    "new Date(...[])",
    "Date()",
    "[Date]",
    "Math.random()",
    "Math['random']()",
    "(({ random }) => random())(Math)",
    "setTimeout(() => {}, 1)",
    "setInterval(() => {}, 1)",
    "setImmediate(() => {})",
    "queueMicrotask(() => {})",
    "console.log(1)",
    "performance.now()",
    "require('fs')",
    "__dirname",
    "window.name",
    "document.title",
    "navigator.userAgent",
    "self.name",
    "globalThis.process",
    "global.process",
    "crypto.getRandomValues(new Uint8Array(1))",
    "AbortSignal.timeout(1)",
    "fetch('http://127.0.0.1')",
    "new WebSocket('ws://127.0.0.1')",
    "new Worker('a.js')",
    "new Function('return process')()",
    "eval('process')",
    "import.meta.url",
  ])("%s in a neutral layer", (expression) => {
    expect(rulesBrokenBy({ "codec/a.ts": `export const a = () =>\n  ${expression};` })).toEqual([
      "global codec/a.ts:2",
    ]);
  });

  it.each([
    ["a platform type", "export type A = Buffer;"],
    ["a platform type's value", "export type A = typeof process;"],
    ["a platform's namespace", "export type A = NodeJS.Timeout;"],
    ["a global that the file declares for itself", "declare const process: { pid: number };"],
    ["a global scope that the file extends", "export {}; declare global { const a: number; }"],
  ])("%s in a neutral layer", (_, text) => {
    expect(rulesBrokenBy({ "codec/a.ts": text })).toEqual(["global codec/a.ts:1"]);
  });
});

describe("a source that follows the rules is not reported:", () => {
  it.each<[string, Record<string, string>]>([
    [
      "a local name that a platform also has",
      { "base/a.ts": "export const f = (process: { env: number }) => process.env;" },
    ],
    [
      "a member that a platform also has",
      { "base/a.ts": "export const f = (a: { process: number }) => ({ Buffer: a.process });" },
    ],
    [
      "dates and numbers made from arguments",
      {
        "base/a.ts":
          "export const f = (ms: number) => [new Date(ms), Date.UTC(1970), Math.max(1)];",
      },
    ],
    [
      "tables that never change",
      {
        "base/a.ts":
          "export const A = [1, 2] as const; export const B: ReadonlySet<number> = new Set(A);",
      },
    ],
    [
      "state in functions and instances",
      {
        "base/a.ts":
          "export class A { #seen = new Map(); f() { let n = 0; this.#seen.set(n++, 1); } }",
      },
    ],
    [
      "platform use in the platform's own layer",
      { "runtime/node/a.ts": 'import "node:fs"; Date.now();' },
    ],
    [
      "an import from a layer above",
      { "codec/a.ts": 'import { b } from "../base/b.ts";', "base/b.ts": "export const b = 1;" },
    ],
  ])("%s", (_, files) => {
    expect(rulesBrokenBy(files)).toEqual([]);
  });
});
