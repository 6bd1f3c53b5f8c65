/**
 * Checks histories of Raft groups for RINGLET_HISTORIES seeds (default 10,000), starting at
 * RINGLET_HISTORIES_SEED (default 1).
 */
import { expect, it } from "vitest";
import { runSeeds } from "./seeds.ts";

const runs = Number(process.env.RINGLET_HISTORIES ?? 10_000);
const seed = Number(process.env.RINGLET_HISTORIES_SEED ?? 1);

it(`${runs} histories of groups from seed ${seed} on have an order in which they can have happened`, async () => {
  const codes = await runSeeds("tools/histories.mjs", { seed, runs }, ["--keep-going"]);
  expect(new Set(codes)).toEqual(new Set([0]));
});
