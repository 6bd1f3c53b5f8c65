/**
 * The simulator over as many seeds as were asked for: RINGLET_SIM_RUNS (10,000 if not set) from
 * RINGLET_SIM_SEED (1) on. It is the program of `npm run sim`, which prints seed and commit of what
 * fails.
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
