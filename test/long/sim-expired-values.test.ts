// Runs the simulator for long enough that expired strings drop their values between faults.
import { expect, it } from "vitest";
import type { Focus } from "../../src/sim/plan.ts";
import { runSimulation } from "../../src/sim/run.ts";
import { breadth } from "../breadth.ts";
import { platformUnderTest } from "../unit/sim/platform.ts";
import { settle } from "../unit/sim/settle.ts";

const platform = platformUnderTest();
const SEEDS = Array.from({ length: breadth(1, 4) }, (_, i) => i + 3);

it.each(SEEDS)("replicas that drop expired values converge, seed %i", async (seed) => {
  const focus: Focus = {
    shape: seed % 2 === 1 ? { east: 3 } : { east: 2, west: 1 },
    sharedRacks: false,
    durationMs: 20_000,
    faults: ["partition", "crash", "stall"],
    clients: { count: 3, thinkMs: 80 },
    pipeline: 1,
    workload: { registers: 150, valueBytes: 300 },
    commands: ["setLasting", "expire", "getExpiring"],
  };
  const { problems, sometimes } = await runSimulation({ seed: `${seed}`, focus, platform, settle });
  expect(problems).toEqual([]);
  expect(sometimes.of("an expired string dropped its value")).toBeGreaterThan(0);
});
