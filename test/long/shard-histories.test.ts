// Negative controls for the simulated splits of shards: each rule that is broken on purpose must be
// detected.
import { afterAll, describe, expect, it } from "vitest";
import { loadTypes } from "../../src/runtime/node/wasm/kernel.ts";
import { seedsToSearch } from "../seed.ts";
import { SEEDS_PER_ROUND, shardsRunner } from "../sim/shards/shards-run.ts";
import { type Change, Mutants } from "../unit/mutant.ts";

interface Control extends Change {
  readonly finding: RegExp;
  readonly joiningDelayMs?: number;
  readonly seed?: number;
}

const BROKEN: Record<string, Control> = {
  "the old shard runs batches that were routed before the split": {
    file: "strict/machine/machine.ts",
    from: "const isStale = this.#slots !== undefined && this.isStale(batch?.routedBy());",
    to: "const isStale = false;",
    finding: /is not linearizable/,
    seed: 4,
  },
  "the leader does not wait until the new members have the whole log": {
    // The new members learn of the split before they have its last entries.
    joiningDelayMs: 60,
    seed: 5,
    file: "strict/split/handover.ts",
    from: " || !ids.every((id) => raft.matchOf(id) === index)",
    to: "",
    finding: /is not linearizable|keys are lost|is not ready/,
  },
  "the keys of the other shard are not deleted": {
    file: "strict/split/split-state.ts",
    from: "for (const key of step.keys) database.remove(store.place(key));",
    to: "",
    finding: /has the foreign key/,
  },
};

describe("the checkers detect that", () => {
  const mutants = new Mutants("shards");
  afterAll(() => mutants.remove());

  it.each(Object.keys(BROKEN))("%s", async (rule) => {
    const { finding, joiningDelayMs = 0 } = BROKEN[rule]!;
    const mutant = await mutants.load(BROKEN[rule]!, "test/sim/shards/shards-run.ts");
    const options = { makeKernel: loadTypes, joiningDelayMs };
    const run = (mutant.shardsRunner as typeof shardsRunner)(options);
    let isFound = false;
    for (const seed of seedsToSearch(0, SEEDS_PER_ROUND, BROKEN[rule]!.seed)) {
      const { problems } = await run(String(seed));
      isFound = problems.some((problem) => finding.test(problem));
      if (!isFound) continue;
      expect((await shardsRunner(options)(String(seed))).problems).toEqual([]);
      break;
    }
    expect(isFound).toBe(true);
  });
});
