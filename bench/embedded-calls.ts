// The measuring process of embedded.ts. Its argument is the number of rounds, and it prints JSON.

import { createRequire } from "node:module";
import { setImmediate } from "node:timers/promises";
import { median } from "./quantile.ts";
import { load } from "./unexported.ts";

export interface EmbeddedRun {
  readonly version: string;
  readonly rows: readonly { name: string; ringletUs: number; sqliteUs: number }[];
}

interface Statement {
  run(...values: unknown[]): unknown;
  get(...values: unknown[]): unknown;
  pluck(): Statement;
}

type Call = (key: string) => unknown;

const CALLS_PER_ROUND = 20_000;
/** Uncounted rounds, which warm up the JIT compiler. */
const WARM_UP_ROUNDS = 3;
const KEYS = Array.from({ length: 1024 }, (_, i) => `key:${i}`);
const VALUE = Buffer.alloc(100, "v").toString();

const require = createRequire(new URL("../../bench/packages/sqlite-peer/", import.meta.url));
const sqlite: { prepare(sql: string): Statement } = new (require("better-sqlite3"))(":memory:");
sqlite.prepare("CREATE TABLE t (k TEXT PRIMARY KEY, v TEXT, expires INTEGER) WITHOUT ROWID").run();
sqlite.prepare("CREATE TABLE counters (k TEXT PRIMARY KEY, n INTEGER) WITHOUT ROWID").run();
const put = sqlite.prepare("INSERT OR REPLACE INTO t VALUES (?, ?, NULL)");
const putExpiring = sqlite.prepare("INSERT OR REPLACE INTO t VALUES (?, ?, ?)");
const text = sqlite.prepare("SELECT v FROM t WHERE k = ?").pluck();
const bytes = sqlite.prepare("SELECT CAST(v AS BLOB) FROM t WHERE k = ?").pluck();
const count = sqlite
  .prepare("INSERT INTO counters VALUES (?, 1) ON CONFLICT DO UPDATE SET n = n + 1 RETURNING n")
  .pluck();

const { createNode } = await load<typeof import("../dist/runtime/node/exports.js")>("lib/node.js");
const node = await createNode({ listen: false });

/** The same work for Ringlet and for SQLite. */
const PAIRS: Readonly<Record<string, readonly [Call, Call]>> = {
  set: [(key) => node.set(key, VALUE), (key) => put.run(key, VALUE)],
  "get, text": [(key) => node.get(key, { as: "text" }), (key) => text.get(key)],
  "get, bytes": [(key) => node.get(key), (key) => bytes.get(key)],
  "set with expiry": [
    (key) => node.set(key, VALUE, { expiresInMs: 600_000 }),
    (key) => putExpiring.run(key, VALUE, Date.now() + 600_000),
  ],
  "execute, HINCRBY": [(key) => node.execute(["HINCRBY", "n", key, 1]), (key) => count.get(key)],
};

async function runAwaited(call: Call): Promise<void> {
  for (let i = 0; i < CALLS_PER_ROUND; i++) await call(KEYS[i % KEYS.length]!);
}

function runSynchronously(call: Call): void {
  for (let i = 0; i < CALLS_PER_ROUND; i++) call(KEYS[i % KEYS.length]!);
}

/** Returns the processor time of one call, in µs. */
async function measure(run: (call: Call) => unknown, call: Call): Promise<number> {
  await setImmediate();
  const before = process.cpuUsage();
  await run(call);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / CALLS_PER_ROUND;
}

const samples = Object.entries(PAIRS).map(([name, calls]) => ({
  name,
  calls,
  ours: [] as number[],
  theirs: [] as number[],
}));
for (let round = -WARM_UP_ROUNDS; round < Number(process.argv[2]); round++) {
  for (const { calls, ours, theirs } of samples) {
    ours.push(await measure(runAwaited, calls[0]));
    theirs.push(await measure(runSynchronously, calls[1]));
  }
}
const stored = [await node.get(KEYS[0]!, { as: "text" }), text.get(KEYS[0])];
await node.close();
if (stored.some((value) => value !== VALUE)) throw new Error("a read returned a wrong value");
const run: EmbeddedRun = {
  version: process.versions.node,
  rows: samples.map(({ name, ours, theirs }) => ({
    name,
    ringletUs: median(ours.slice(WARM_UP_ROUNDS)),
    sqliteUs: median(theirs.slice(WARM_UP_ROUNDS)),
  })),
};
process.stdout.write(JSON.stringify(run));
