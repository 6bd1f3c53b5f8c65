// Negative controls for the simulator: its checkers must detect rules that are broken on purpose.

import { describe, expect, it } from "vitest";
import { type RunOptions, type RunReport, runSimulation } from "../../src/sim/run.ts";
import { SABOTAGES, type Sabotage } from "../../src/sim/sabotage.ts";
import { SHORTCUT_SABOTAGES } from "../../src/sim/shortcut-sabotages.ts";
import { breadth } from "../breadth.ts";
import { seedsToSearch } from "../seed.ts";
import { platformUnderTest } from "../unit/sim/platform.ts";
import { settle } from "../unit/sim/settle.ts";

/** The number of seeds that are tried in turn. Each control shows in at least a third of all runs. */
const SEEDS = 16;

/** A seed that shows a control, if seed 1 does not. */
const KNOWN_SEEDS: Record<string, number> = {
  "stamp minted twice": 2,
  "tombstone dropped early": 2,
  "incarnation going backwards": 2,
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

const platform = platformUnderTest();

function run(seed: string, options: Pick<RunOptions, "focus" | "sabotage">): Promise<RunReport> {
  return runSimulation({ seed, platform, settle, ...options });
}

function checkersOf({ problems }: RunReport): string[] {
  return problems.map(({ checker }) => checker);
}

const ALL = Object.entries<Sabotage>(SABOTAGES);
const checkerOf = ({ checker }: Sabotage) => checker ?? "registers";
/** The first control of each checker. The others test the same checker again. */
const FIRST = ALL.filter(
  ([, sabotage], i) => ALL.findIndex(([, other]) => checkerOf(other) === checkerOf(sabotage)) === i,
);

const CONTROLS = [...breadth(FIRST, ALL), ...Object.entries(SHORTCUT_SABOTAGES)];

describe.each(CONTROLS)("%s", (name, sabotage: Sabotage) => {
  it("is detected, and the same seed passes without the sabotage", async () => {
    for (const seed of seedsToSearch(1, SEEDS, KNOWN_SEEDS[name]).map(String)) {
      const sabotaged = await run(seed, { sabotage });
      if (!checkersOf(sabotaged).includes(checkerOf(sabotage))) continue;
      const honest = await run(seed, { focus: sabotage.focus });
      expect(honest.problems).toEqual([]);
      return;
    }
    expect.unreachable(`none of ${SEEDS} seeds has shown it`);
  });
});
