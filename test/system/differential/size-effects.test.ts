// The size of a value must not affect notifications, WATCH or invalidations. Most commands run in
// steps above 1,000 elements, COPY above 10,000, and searches in lists above 100,000.
import { it } from "vitest";
import { compareEffects, WRITES } from "./size-effects.ts";
import { STREAM_SERIES } from "./sized-writes.ts";

const matching = (pattern: RegExp) => WRITES.filter((call) => pattern.test(call));
const OPTIONS = { timeout: 180_000 };

it("every write has the effects that it has in Redis, at any size", OPTIONS, (context) =>
  compareEffects(context, "standalone", [
    { size: 4, calls: [...WRITES, ...STREAM_SERIES] },
    { size: 2200, calls: matching(/STORE|POP|TRIM|REMRANGE|^BITOP/) },
    { size: 2200, calls: matching(/^SDIFFSTORE|^XACK/), way: "transaction" },
    { size: 100_001, calls: matching(/^(COPY|LINSERT|LREM) list/) },
  ]),
);

it.for(["strict", "ring"] as const)(
  "large writes and consumers have the effects that they have in Redis: %s",
  OPTIONS,
  (mode, context) =>
    compareEffects(context, mode, [
      { size: 4, calls: [...matching(/^XADD/), ...STREAM_SERIES] },
      { size: 2200, calls: matching(/^(SDIFFSTORE|LTRIM|SPOP)/) },
    ]),
);
