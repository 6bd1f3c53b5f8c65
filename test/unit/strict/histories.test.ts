// Checks strict databases under faults in virtual time, with a few seeds. The negative controls are
// in test/long/.
import { expect, it } from "vitest";
import type { Logger } from "../../../src/base/logger.ts";
import { CrossDatabaseGuard } from "../../../src/engine/cross-database-guard.ts";
import { loadTypes } from "../../../src/runtime/node/wasm/kernel.ts";
import { loadLua } from "../../../src/runtime/node/wasm/lua.ts";
import type { EmbeddedStore } from "../../../src/store/embedded-store.ts";
import { addLogScripts } from "../../../src/strict/scripts/scripts.ts";
import { breadth } from "../../breadth.ts";
import { runStrict, SHORT_MS } from "../../sim/strict/strict-run.ts";

const SEEDS = Number(process.env.RINGLET_ROUNDS ?? breadth(1, 2));
const FIRST = Number(process.env.RINGLET_SEED ?? 1);

const addScripts = (store: EmbeddedStore, log: Logger): void =>
  void addLogScripts(store, log, new CrossDatabaseGuard(new Set()), loadLua);

const WORLDS = [
  ["with nondeterministic scripts", { addScripts, hasLedger: true, durationMs: SHORT_MS }],
  ["with scripts of log version 1", { addScripts, maxLogVersion: 1, durationMs: SHORT_MS }],
  ["as a cache", { addScripts, isCache: true, durable: true, durationMs: SHORT_MS }],
  ["with pipelined transactions and SELECT", { hasPipelines: true, durationMs: SHORT_MS }],
  // test/long/strict-histories.test.ts has other seeds of the next four.
  ["with scripts", { addScripts, durationMs: SHORT_MS }],
  ["on disks", { durable: true }],
  ["while members join and leave", { changes: true }],
  ["in memory", { durable: false }],
  ["on disks that are synced every second", { durable: true, fsync: "everysec" }],
] as const;

it.each(WORLDS.slice(0, breadth(4, WORLDS.length)))(
  "strict histories are linearizable and converge: %s",
  async (_, disks) => {
    for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
      const run = await runStrict({ seed: String(seed), makeKernel: loadTypes, ...disks });
      expect(run.problems, `RINGLET_SEED=${seed} RINGLET_ROUNDS=1`).toEqual([]);
    }
  },
);

it("histories stay correct if a member receives a snapshot while it writes its own", async () => {
  const disks = { durable: true, durationMs: SHORT_MS };
  const run = await runStrict({ seed: "100171", makeKernel: loadTypes, ...disks });
  expect(run.problems).toEqual([]);
});

it("histories stay correct if a former leader makes a member copy a snapshot from a member with a newer leader", async () => {
  const world = { durationMs: SHORT_MS, isWide: true, changes: true };
  const run = await runStrict({ seed: "2055", makeKernel: loadTypes, ...world });
  expect(run.problems).toEqual([]);
});
