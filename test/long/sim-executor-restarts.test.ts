// Restarts the executor of a counter again and again while clients increment it at a quorum. No reply
// may repeat, and no acknowledged increment may be lost.
import { expect, it } from "vitest";
import type { Fault } from "../../src/sim/faults/fault.ts";
import { EXECUTOR_CRASHED } from "../../src/sim/faults/injector.ts";
import { Random } from "../../src/sim/random.ts";
import { runSimulation } from "../../src/sim/run.ts";
import { drawTypedPlan } from "../../src/sim/typed-plan.ts";
import { breadth } from "../breadth.ts";
import { platformUnderTest } from "../unit/sim/platform.ts";
import { settle } from "../unit/sim/settle.ts";

const RESTARTS = breadth(40, 200);
const CRASHES_PER_RUN = 25;
const EVERY_MS = 250;
/** The preferred executor of all keys. It takes the claim back after each restart. */
const EXECUTOR = "10.0.1.1";

function planOf(run: number) {
  const random = new Random(`restarts ${run}`);
  const crashes = Array.from({ length: CRASHES_PER_RUN }, (_, i): Fault => {
    const how = random.chance(0.2) ? "power" : "process";
    const atMs = (i + 1) * EVERY_MS + random.between(0, 20);
    return {
      kind: "crash",
      node: EXECUTOR,
      how,
      atMs,
      forMs: random.between(1, 50),
      isExact: true,
    };
  });
  const plan = drawTypedPlan(String(run), {
    level: "DC_QUORUM",
    shape: { east: 3 },
    sharedRacks: false,
    changes: false,
    disks: run % 2 === 1,
    skewMs: random.pick([0, 40, 300]),
    // With slow links, most crashes interrupt a command.
    path: { latencyMs: 3, jitterMs: 2 },
    clients: { count: 6, thinkMs: 8 },
    durationMs: (CRASHES_PER_RUN + 1) * EVERY_MS,
    drawFaults: () => crashes,
  });
  return { ...plan, workload: { keys: ["{1}winners:sequence"], bulk: 0 } };
}

it(`repeats no reply to INCR in ${RESTARTS} restarts of the executor`, async () => {
  const platform = platformUnderTest();
  let restarts = 0;
  for (let run = 0; restarts < RESTARTS; run++) {
    const report = await runSimulation({ seed: String(run), plan: planOf(run), platform, settle });
    expect(report.problems, `run ${run}`).toEqual([]);
    expect(report.sometimes.of(EXECUTOR_CRASHED)).toBeGreaterThan(0);
    expect(report.operations.filter(({ outcome }) => outcome === "unknown")).not.toEqual([]);
    restarts += report.sometimes.of(EXECUTOR_CRASHED);
  }
});
