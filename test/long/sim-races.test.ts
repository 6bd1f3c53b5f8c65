// Concurrent commands on a healthy ring. A ring in the format before ordered writes is the negative
// control.
import { describe, expect, it } from "vitest";
import { RING_FORMAT } from "../../src/base/ring-format.ts";
import { commands } from "../../src/commands/commands.ts";
import { loadTypes } from "../../src/runtime/node/wasm/kernel.ts";
import type { NodeSabotage } from "../../src/sim/cluster-facts.ts";
import type { RaceReport } from "../../src/sim/races/healthy-ring.ts";
import { type HistoryOptions, runHistories } from "../../src/sim/races/history-run.ts";
import { type PairOptions, runPairs } from "../../src/sim/races/pair-run.ts";
import { allRacers } from "../../src/sim/races/racers.ts";
import { breadth } from "../breadth.ts";
import { SEED, seedsToSearch } from "../seed.ts";
import { UNORDERED_WRITES } from "../sim/unordered-writes.ts";
import { platformUnderTest } from "../unit/sim/platform.ts";
import { settle } from "../unit/sim/settle.ts";

const common = { platform: platformUnderTest(), settle };
const UNORDERED = { sabotage: UNORDERED_WRITES };
/** Makes a change of an expiry count as a write to the value. */
const STAMPED_EXPIRY: NodeSabotage = {
  kernel: (kernel) => ({
    ...kernel,
    setSeparateExpiry() {},
    setRingFormat: (format) => kernel.setRingFormat(Math.min(format, RING_FORMAT.orderedWrites)),
  }),
};
const seeds = (count: number) => Array.from({ length: count }, (_, i) => `${SEED}.${i}`);
const textsOf = ({ problems }: RaceReport) => problems.map(({ text }) => text).join("\n");

/** Expects that a checker reports a problem for one of a few fixed seeds, starting with `known`. */
async function expectDetected(
  checker: string,
  run: (seed: string) => Promise<RaceReport>,
  known = 1,
) {
  for (const seed of seedsToSearch(1, 12, known)) {
    const { problems } = await run(String(seed));
    if (problems.some((problem) => problem.checker === checker)) return;
  }
  expect.unreachable(`the checker "${checker}" reported nothing`);
}

describe("two racing writes at DC_QUORUM", () => {
  const race = (options: Pick<PairOptions, "seed"> & Partial<PairOptions>) =>
    runPairs({ ...common, loadTypes, members: 3, ...options });
  const names = [...allRacers(commands).keys()];

  describe.each([3, 6] as const)("on %i members", (members) => {
    // By default, each command races on one ring. Six members cost more, so they take a sixth.
    const share = names.filter((_, i) => ((i + SEED) % 6 === 0) === (members === 6));
    const only = breadth(share, names);

    it.each(seeds(breadth(1, 2)))("give the outcome of a serial order (seed %s)", async (seed) => {
      const report = await race({ seed: `${seed}.${members}`, members, only });
      expect(textsOf(report)).toBe("");
      expect(report.sometimes.of("two writes overlapped")).toBeGreaterThan(only.length);
    });
  });

  it("give non-serial outcomes in a ring without ordered writes", async () => {
    await expectDetected("pairs", (seed) =>
      race({ seed, ...UNORDERED, only: ["EXPIRE", "GETEX"] }),
    );
  });

  describe("in two datacenters", () => {
    it("give a serial order or follow the merge rules", async () => {
      const some = [
        "EXPIRE",
        "PERSIST",
        "GETEX",
        "HEXPIRE",
        "HPERSIST",
        "HGETEX",
        "MULTI",
        "LMOVE",
      ];
      const report = await race({ seed: "1", datacenters: 2, only: breadth(some, names) });
      expect(textsOf(report)).toBe("");
      expect(report.sometimes.of("two writes were merged")).toBeGreaterThan(0);
    });

    it("count from zero if the other datacenter has replaced the key with another type", async () => {
      const report = await race({ seed: "25", datacenters: 2, only: ["ZINCRBY", "HINCRBY"] });
      expect(textsOf(report)).toBe("");
      expect(report.sometimes.of("two writes were merged")).toBeGreaterThan(0);
    });

    it.each(breadth(["GETEX"], ["GETEX", "HGETEX"]))(
      "let %s undo a write if an expiry gives the value a new stamp",
      async (name) => {
        await expectDetected("pairs", (seed) =>
          race({ seed, datacenters: 2, sabotage: STAMPED_EXPIRY, only: [name] }),
        );
      },
    );
  });

  it.each(["key", ""])(
    "report a new command whose syntax %j gives no usable arguments",
    async (syntax) => {
      const known = commands.find(({ name }) => name === "xsetid")!;
      const report = await race({ seed: "1", table: [{ ...known, syntax }], only: ["XSETID"] });
      expect(textsOf(report)).toContain("XSETID never changes a key");
    },
  );
});

describe("the history of a healthy ring", () => {
  type Scenario = Pick<HistoryOptions, "members" | "level" | "onlyWatch">;
  const SCENARIOS: readonly (readonly [string, Scenario])[] = [
    ["writes at DC_QUORUM on 3 members", { members: 3, level: "DC_QUORUM" }],
    ["writes at DC_QUORUM on 6 members", { members: 6, level: "DC_QUORUM" }],
    ["reads and writes at DC_SAFE_QUORUM on 3 members", { members: 3, level: "DC_SAFE_QUORUM" }],
    ["reads and writes at DC_SAFE_QUORUM on 6 members", { members: 6, level: "DC_SAFE_QUORUM" }],
    ["increments with WATCH on 6 members", { members: 6, level: "DC_QUORUM", onlyWatch: true }],
  ];

  // Each level runs on one size of ring by default.
  const sample = SCENARIOS.filter((_, at) => breadth(at !== 1 && at !== 2, true));

  it.each(sample)("is linearizable for %s", async (name, scenario) => {
    let increments = 0;
    for (const seed of seeds(breadth(1, 6))) {
      const report = await runHistories({ ...common, ...scenario, seed: `${seed} ${name}` });
      expect(textsOf(report), `seed ${seed}`).toBe("");
      increments += report.sometimes.of("a transaction after WATCH ran");
    }
    expect(increments).toBeGreaterThan(0);
  });

  it.each(SCENARIOS.slice(0, breadth(1, 2)))(
    "is not linearizable without ordered writes for %s",
    (_, scenario) =>
      expectDetected(
        "linearizable",
        (seed) => runHistories({ ...common, ...scenario, ...UNORDERED, seed }),
        3,
      ),
  );
});
