// The size budgets of everything that users download or load.
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { expect, it, type TestContext } from "vitest";
import { bundle } from "../../bench/bundle.ts";
import { startNode } from "../system/helpers/harness.ts";
import { charactersOf, loadedCode } from "../system/helpers/loaded-code.ts";
import { LOCAL_FILES } from "../system/local/opened.ts";
import { packagedFiles } from "./package/installed.ts";
import { projectWith, WORKER_SETTINGS, wrangler } from "./package/wrangler.ts";

/**
 * The budgets, in bytes after gzip unless the name gives another unit. They limit growth, and detect
 * accidents such as an import that pulls in a whole feature. A release does not reset them. A commit
 * that raises one must say what has grown, and why that code cannot be loaded on first use.
 */
const BUDGETS = {
  "codec.wasm": 10_900,
  "kernel.wasm": 129_000,
  "types.wasm": 77_000,
  "the codec in a browser": 31_000,
  "the codec with key positions in a browser": 32_880,
  "the codec in a Worker": 33_700,
  "an edge node with collections": 72_600,
  "a client with a replica": 240_000,
  "a node in a Durable Object": 764_000,
  "a node from ringlet/workers/standalone": 637_500,
  "a node with search in a Durable Object": 717_500,
  "a member in a Durable Object": 1_119_000,
  "a store in several regions": 1_087_000,
  // The manual promises this size, so it must not be raised.
  "ringlet/workers/client": 25 * 1024,
  "ringlet/offline": 225_000,
  "ringlet/local with persistence": 393_500,
  "the console": 59_000,
  "startup code, in characters": 1_160_000,
  "the package, in bytes on disk": 20_000_000,
};

const DISK_BLOCK_BYTES = 4096;
const ROOT = fileURLToPath(new URL("../../", import.meta.url));

const CODEC = '{ loadCodec } from "ringlet/codec"';
const KEY_POSITIONS = '{ keyPositions } from "ringlet/codec"';
const EDGE_NODE = '{ createNode } from "ringlet/web"';
const REPLICA = '{ replica } from "ringlet/replica"';
const COLLECTIONS =
  '{ defineCell, defineList, defineMap, defineOnce, defineSet } from "ringlet/collections"';
const NODE = '{ nodeObject } from "ringlet/workers"';
const STANDALONE = '{ nodeObject } from "ringlet/workers/standalone"';
const MEMBER = '{ memberObject } from "ringlet/workers"';
const REGIONAL = '{ regionalObject } from "ringlet/workers"';
const SEARCH = '{ search } from "ringlet/search"';

/** The WebAssembly modules of ringlet/workers/standalone. */
const OBJECT_WASM = ["codec", "lua", "scripts", "types"];

type Name = keyof typeof BUDGETS;

const MEASURES: Record<Name, (context: TestContext) => number | Promise<number>> = {
  "codec.wasm": () => builtSize("codec.wasm"),
  "kernel.wasm": () => builtSize("kernel.wasm"),
  "types.wasm": () => builtSize("types.wasm"),
  "the codec in a browser": () => pageSize([CODEC]),
  "the codec with key positions in a browser": () => pageSize([CODEC, KEY_POSITIONS]),
  "the codec in a Worker": upload([CODEC], ["codec"]),
  "an edge node with collections": () => pageSize([EDGE_NODE, COLLECTIONS]),
  "a client with a replica": () => pageSize(['{ createClient } from "ringlet/web"', REPLICA]),
  "a node in a Durable Object": upload([NODE], [...OBJECT_WASM, "kernel"]),
  "a node from ringlet/workers/standalone": upload([STANDALONE], OBJECT_WASM),
  "a node with search in a Durable Object": upload(
    [STANDALONE, SEARCH],
    [...OBJECT_WASM, "search"],
  ),
  "a member in a Durable Object": upload([MEMBER], [...OBJECT_WASM, "kernel"]),
  "a store in several regions": upload([REGIONAL], [...OBJECT_WASM, "kernel"]),
  "ringlet/workers/client": upload(['* from "ringlet/workers/client"'], [], false),
  "ringlet/offline": () => builtSize("lib/offline.js"),
  "ringlet/local with persistence": localSize,
  "the console": consoleSize,
  "startup code, in characters": startupSize,
  "the package, in bytes on disk": packageSize,
};

it.for(Object.keys(BUDGETS) as Name[])("the size budget holds for %s", async (name, context) => {
  const size = await MEASURES[name](context);
  console.log(`${name}: ${literal(size)} of ${literal(BUDGETS[name])}`);
  const advice =
    `The measured size is ${literal(size)}. Find what has grown, and load it on first use if you can. ` +
    "Otherwise raise its budget in test/long/sizes.test.ts, and give the reason in the commit message. " +
    "Never shorten a message to fit a budget";
  expect(size, advice).toBeLessThanOrEqual(BUDGETS[name]);
});

function builtSize(file: string): number {
  return gzipped(readFileSync(join(ROOT, "dist", file)));
}

/** Measures a minified bundle for browsers, and checks that it imports no WebAssembly file. */
async function pageSize(exports: string[]): Promise<number> {
  const folder = projectWith({ "entry.mjs": moduleOf(exports) });
  const outFile = join(folder, "bundle.mjs");
  expect.soft(await bundle(join(folder, "entry.mjs"), outFile, ["browser"], true)).toEqual([]);
  return gzipped(readFileSync(outFile));
}

/** Measures what wrangler uploads for a Worker, and checks that its modules are `wasm`. */
function upload(exports: string[], wasm: string[], minify = true) {
  return async (context: TestContext): Promise<number> => {
    const folder = projectWith({
      "worker.mjs": moduleOf([...exports, "default {}"]),
      "wrangler.json": JSON.stringify({ ...WORKER_SETTINGS, main: "worker.mjs", minify }),
    });
    const { stdout } = await wrangler(context, folder, ["deploy", "--dry-run", "--outdir", "out"]);
    const files = readdirSync(join(folder, "out"));
    const modules = files.flatMap((file) => /\w+(?=\.wasm$)/.exec(file) ?? []);
    expect.soft(modules.sort()).toEqual(wasm.toSorted());
    return Math.round(Number(/gzip: ([\d.]+) KiB/.exec(stdout)![1]) * 1024);
  };
}

function moduleOf(exports: string[]): string {
  return exports.map((each) => `export ${each};\n`).join("");
}

function localSize(): number {
  const loadedOnFirstUse = /-(lua|search|languages|values|transfer|http-api)-/;
  const files = LOCAL_FILES.filter((name) => !loadedOnFirstUse.test(name));
  return sum(files.map((name) => builtSize(`lib/${name}`)));
}

async function consoleSize(): Promise<number> {
  const { statsUrl } = await startNode({ flags: ["--stats-listen", "127.0.0.1:0"] });
  const sizes = ["/", "/console/console.js", "/console/console.css"].map(async (path) => {
    const response = await fetch(statsUrl + path);
    expect(response.status).toBe(200);
    return gzipped(await response.text());
  });
  return sum(await Promise.all(sizes));
}

/** The embedded WebAssembly does not count, because it has its own budgets. */
async function startupSize(): Promise<number> {
  const embedded = ["codec", "types"].map(
    (name) => readFileSync(join(ROOT, `dist/${name}.wasm`), "base64").length,
  );
  return charactersOf((await loadedCode()).atStart) - sum(embedded);
}

function packageSize(): number {
  const blocksOf = (path: string) => Math.ceil(statSync(path).size / DISK_BLOCK_BYTES);
  return sum([...packagedFiles().values()].map(blocksOf)) * DISK_BLOCK_BYTES;
}

function gzipped(content: string | Uint8Array): number {
  return gzipSync(content, { level: 9 }).length;
}

function sum(sizes: number[]): number {
  return sizes.reduce((total, size) => total + size);
}

function literal(size: number): string {
  return size.toLocaleString("en-US").replaceAll(",", "_");
}
