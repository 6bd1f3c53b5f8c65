// Runs the comparison of size-effects.test.ts in every mode, and in transactions and scripts.
import { describe, it } from "vitest";
import { compareEffects, WRITES } from "./size-effects.ts";
import { STREAM_SERIES } from "./sized-writes.ts";

const calls = [...WRITES, ...STREAM_SERIES];
const matching = (pattern: RegExp) => WRITES.filter((call) => pattern.test(call));

const ROUNDS = {
  "small values": { size: 4, calls },
  "values just below 1,000 elements": { size: 999, calls },
  "large values": { size: 2200, calls },
  transactions: { size: 2200, calls, way: "transaction" },
  scripts: { size: 2200, calls, way: "script" },
  "no notifications": { size: 2200, calls, isSilent: true },
  "long copies and removals": {
    size: 12_000,
    calls: matching(/^COPY|TRIM|^ZREMRANGE|POP .*(MOST|ALL)/),
  },
  "long searches": { size: 100_001, calls: matching(/^LINSERT|^LREM/) },
} as const;

describe.for(["standalone", "strict", "ring"] as const)("%s", (mode) => {
  for (const [name, round] of Object.entries(ROUNDS)) {
    it(
      `writes have the effects that they have in Redis: ${name}`,
      { timeout: 300_000 },
      (context) => compareEffects(context, mode, [round]),
    );
  }
});
