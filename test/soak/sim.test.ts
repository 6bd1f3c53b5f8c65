/**
 * Runs the simulator for RINGLET_SIM_RUNS seeds (default 10,000), starting at RINGLET_SIM_SEED
 * (default 1). It uses the same program as `npm run sim`, which prints the seed and commit of a
 * failure.
 */
import { expect, it } from "vitest";
import { runSeeds } from "./seeds.ts";

const runs = Number(process.env.RINGLET_SIM_RUNS ?? 10_000);
const seed = Number(process.env.RINGLET_SIM_SEED ?? 1);

it(`${runs} simulated runs from seed ${seed} on keep every promise, and meet what they should`, async () => {
  const options = ["--keep-going", "--situations"];
  const codes = await runSeeds("tools/sim.mjs", { seed, runs }, options);
  expect(new Set(codes)).toEqual(new Set([0]));
});
