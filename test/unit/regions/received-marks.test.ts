import { expect, it } from "vitest";
import { Ledger, newLedgerState } from "../../../src/regions/ledger.ts";
import { markOfMs } from "../../../src/regions/mark-limits.ts";

it("stores the first mark that it receives after a crash, but not every mark", () => {
  let stored = newLedgerState("enam");
  const storage = {
    save(state: typeof stored) {
      stored = structuredClone(state);
    },
    setAlarm() {},
    deleteAlarm() {},
  };
  const parts = { storage, runtime: { now: () => 0 }, idleMs: 1000 };
  const restart = () => new Ledger(parts, structuredClone(stored));
  restart().noteReceived("enam", markOfMs(1000));

  const ledger = restart();
  for (const ms of [1000, 2000, 3000]) ledger.noteReceived("enam", markOfMs(ms));
  expect(restart().received("enam")).toBe(markOfMs(2000));
});
