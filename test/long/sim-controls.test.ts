// Negative controls for the simulator: its checkers must detect rules that are broken on purpose.

import { describe, expect, it } from "vitest";
import { drawDegradedPlan } from "../../src/sim/degraded-plan.ts";
import type { Fault } from "../../src/sim/faults/fault.ts";
import type { Focus } from "../../src/sim/plan.ts";
import { type RunOptions, type RunReport, runSimulation } from "../../src/sim/run.ts";
import { SABOTAGES, type Sabotage } from "../../src/sim/sabotage.ts";
import { breadth } from "../breadth.ts";
import { seedsToSearch } from "../seed.ts";
import { SHORTCUT_SABOTAGES } from "../sim/shortcut-sabotages.ts";
import { platformUnderTest } from "../unit/sim/platform.ts";
import { settle } from "../unit/sim/settle.ts";
import { firstOfEachChecker } from "./controls.ts";

/** The number of seeds that are tried in turn. Each control shows in at least a third of all runs. */
const SEEDS = 16;

/** A seed that shows a control, if seed 1 does not. */
const KNOWN_SEEDS: Record<string, number> = {
  "stamp minted twice": 5,
  "stale taken for an acknowledgement": 2,
  "tombstone dropped early": 2,
  "incarnation going backwards": 2,
  "next owners read too early": 2,
  "pending entries not replicated": 5,
  "reset of a counter lost": 2,
  "late add wins against a removal": 2,
  "late add wins against DEL": 8,
  "late add wins against another type": 2,
  "older document wins": 2,
  "expiry of a field not replicated": 7,
  "executor without a look": 2,
  "a tie of clocks stops all": 2,
};

type Scenario = Pick<RunOptions, "focus" | "plan">;

/** Few requests and heartbeats. Replicas that never converge keep a run going for a minute. */
const quiet = (focus: Focus, thinkMs: number, durationMs: number, registers: number): Scenario => ({
  focus: {
    ...focus,
    durationMs,
    clients: { count: 6, thinkMs },
    workload: { registers, valueBytes: 50 },
    settings: { ...focus.settings, pingIntervalMs: 1000, linkTimeoutMs: 3000 },
  },
});

/** Smaller scenarios that still show a control. The full run uses the control's own scenario. */
const SMALLER: Record<string, (focus: Focus, seed: string) => Scenario> = {
  "incarnation going backwards": (focus) => ({
    focus: { ...focus, clients: { count: 3, thinkMs: 100 }, workload: { valueBytes: 50 } },
  }),
  "write ahead of an earlier read": (focus) => ({ focus: { ...focus, durationMs: 500 } }),
  "next owners read too early": (focus) => quiet(focus, 40, 2000, 40),
  "removed member that goes on answering": (focus) => quiet(focus, 100, 1000, 5),
  // Slows only one of the three members, which is the leader for some seeds.
  "slow leaders stay": (focus, seed) => {
    const plan = drawDegradedPlan(seed, focus);
    const [first, second] = plan.faults as Extract<Fault, { byMs: number; forMs: number }>[];
    const fault = { ...second!, atMs: first!.atMs, byMs: 150 };
    return { plan: { ...plan, faults: [fault], durationMs: fault.atMs + fault.forMs } };
  },
  "catch-up copies everything": (focus, seed) => {
    const plan = drawDegradedPlan(seed, focus);
    return { plan: { ...plan, clients: plan.clients.map((one) => ({ ...one, thinkMs: 320 })) } };
  },
};

const platform = platformUnderTest();

function run(seed: string, options: Scenario & Pick<RunOptions, "sabotage">): Promise<RunReport> {
  return runSimulation({ seed, platform, settle, ...options });
}

function checkersOf({ problems }: RunReport): string[] {
  return problems.map(({ checker }) => checker);
}

const ALL = Object.entries<Sabotage>(SABOTAGES);
const checkerOf = ({ checker }: Sabotage) => checker ?? "registers";

const CONTROLS = [...breadth(firstOfEachChecker(ALL), ALL), ...Object.entries(SHORTCUT_SABOTAGES)];

describe.each(CONTROLS)("%s", (name, sabotage: Sabotage) => {
  it("is detected, and the same seed passes without the sabotage", async () => {
    for (const seed of seedsToSearch(1, SEEDS, KNOWN_SEEDS[name]).map(String)) {
      const { focus } = sabotage;
      const scenario = breadth(SMALLER[name], undefined)?.(focus, seed) ?? { focus };
      const sabotaged = await run(seed, { ...scenario, sabotage });
      if (!checkersOf(sabotaged).includes(checkerOf(sabotage))) continue;
      const honest = await run(seed, scenario);
      expect(honest.problems).toEqual([]);
      return;
    }
    expect.unreachable(`none of ${SEEDS} seeds has shown it`);
  });
});
