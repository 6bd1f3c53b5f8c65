// Splits shards under faults in virtual time. `npm run histories -- --shards` runs more seeds, and
// the negative controls are in test/long/.
import { expect, it } from "vitest";
import { loadTypes } from "../../../../src/runtime/node/wasm/kernel.ts";
import { shardsRunner } from "../../../sim/shards/shards-run.ts";
import { SPLIT_STEPS } from "../../../sim/shards/split-steps.ts";

const run = shardsRunner({ makeKernel: loadTypes });

it.each(["holding", "forked"])(
  "a split stays linearizable and ends if all members crash at the step %s",
  async (step) => {
    const seed = String(Object.keys(SPLIT_STEPS).indexOf(step));
    const { problems, situations } = await run(seed);
    expect(problems).toEqual([]);
    expect([...situations.keys()]).toContain(`fault at step ${step}`);
  },
);
