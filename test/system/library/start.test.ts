// Checks which modules are loaded before a node is ready, because loading dominates the startup
// time. test/long/sizes.test.ts limits their size.
import { existsSync, readFileSync } from "node:fs";
import { beforeAll, expect, it } from "vitest";
import { charactersOf, type LoadedCode, loadedCode } from "../helpers/loaded-code.ts";

/** The folders of src/ from which a standalone node must load nothing at startup. */
const LOADED_ON_FIRST_USE = [
  ...["raft", "strict", "server/shards", "ring/anti-entropy", "ring/backends", "proxy"],
  ...["search", "rdb", "backup", "migration", "commands/json", "commands/geo", "conf/redis"],
  ...[
    "doors/admin-http",
    "doors/memcached",
    "offline",
    "local",
    "sim",
    "testing",
    "cli",
    "console",
  ],
];

let loaded: LoadedCode;
let startupCode: string;
beforeAll(async () => {
  loaded = await loadedCode();
  startupCode = loaded.atStart.map(({ url }) => readFileSync(new URL(url), "utf8")).join("\n");
});

it("a node loads no code when clients connect, and loads other commands on first use", () => {
  expect(charactersOf(loaded.atStart)).toBeGreaterThan(300_000);
  expect(loaded.byClients).toEqual([]);
  expect(charactersOf(loaded.byRareCommand)).toBeGreaterThan(300_000);
});

it("a standalone node starts without the modules of optional features", () => {
  // In the built files, a comment with the path precedes each module.
  const modules = startupCode.match(/(?<=^\/\/ dist\/).+/gm)!;
  expect(modules).toContain("server/dispatcher.js");
  for (const folder of LOADED_ON_FIRST_USE) {
    expect(existsSync(new URL(`../../../src/${folder}`, import.meta.url)), folder).toBe(true);
    expect.soft(modules.filter((path) => path.startsWith(`${folder}/`))).toEqual([]);
  }
});

it("a standalone node starts without the WebAssembly and the packages of optional features", () => {
  const embedded = startupCode.match(/\w+(?=Wasm = \(\) => Buffer)/g)!;
  expect(embedded.sort()).toEqual(["codec", "types"]);
  const ofPackages = loaded.atStart.flatMap(({ url }) => url.split("/node_modules/").slice(1));
  expect(ofPackages).toEqual(["@assemblyscript/loader/index.js"]);
});
