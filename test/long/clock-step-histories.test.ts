/** Checks histories of strict databases and shards in which all clocks step, with negative controls. */
import { afterAll, describe, expect, it } from "vitest";
import { loadTypes } from "../../src/runtime/node/wasm/kernel.ts";
import { breadth } from "../breadth.ts";
import { shardsRunner } from "../sim/shards/shards-run.ts";
import { runStrict, SHORT_MS } from "../sim/strict/strict-run.ts";
import { Mutants } from "../unit/mutant.ts";

const OPTIONS = { makeKernel: loadTypes, stepsClocks: true };
const RUNS = breadth(2, 8);

it("strict databases follow steps of all clocks while members fail", async () => {
  for (let seed = 0; seed < RUNS; seed++) {
    const world = { seed: String(seed), durable: seed % 2 === 0, isWide: true };
    expect((await runStrict({ ...OPTIONS, ...world })).problems, `seed ${seed}`).toEqual([]);
  }
});

it("shards follow steps of all clocks during a split", async () => {
  const run = shardsRunner(OPTIONS);
  for (let seed = 0; seed < RUNS; seed++) {
    expect((await run(String(seed))).problems, `seed ${seed}`).toEqual([]);
  }
});

describe("the checker detects that", () => {
  const mutants = new Mutants("clock-steps");
  afterAll(() => mutants.remove());

  it("expired keys and fields are not removed before a step back", async () => {
    const from = "while (store.kernel.sweepDueAt() <= store.now)";
    const change = { file: "strict/machine/machine.ts", from, to: "while (false)" };
    const mutant = await mutants.load(change, "test/sim/strict/strict-run.ts");
    const run = mutant.runStrict as typeof runStrict;
    const { problems } = await run({ ...OPTIONS, seed: "0", durationMs: SHORT_MS });
    expect(problems).toContain("after a clock step, an expired key has returned");
    expect(problems).toContain("after a clock step, an expired field has returned");
  });

  it("a shard does not step back", async () => {
    const change = {
      file: "strict/machine/machine.ts",
      from: "this.#rewoundMs = totalMs;",
      to: "",
    };
    const mutant = await mutants.load(change, "test/sim/shards/shards-run.ts");
    const { problems } = await (mutant.shardsRunner as typeof shardsRunner)(OPTIONS)("0");
    expect(problems).toContain("after a clock step, the time has not followed");
  });
});
