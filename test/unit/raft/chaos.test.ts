/** Checks random Raft histories. chaos.breadth.test.ts has the negative controls. */
import { expect, test } from "vitest";
import { Raft } from "../../../src/raft/raft.ts";
import { breadth } from "../../breadth.ts";
import { type Met, runChaos } from "./chaos.ts";

const SEEDS = breadth(20, 60);
const STEPS = 6000;

test("random histories violate no Raft invariant, and cover every intended scenario", () => {
  const met: Met[] = [];
  for (let seed = 1; seed <= SEEDS; seed++) {
    try {
      met.push(runChaos(Raft, seed, STEPS));
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
    }
  }
  for (const what of Object.keys(met[0]!) as (keyof Met)[]) {
    const sum = met.reduce((total, one) => total + one[what], 0);
    expect(sum, what).toBeGreaterThan(SEEDS);
  }
});
