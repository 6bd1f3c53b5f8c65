// Tests that the ledger tells a restore from a crash, and when a restored primary serves again.
import { expect, it } from "vitest";
import { Ledger, type LedgerState } from "../../../src/regions/ledger.ts";
import { markOfMs } from "../../../src/regions/mark-limits.ts";
import type { RegionName } from "../../../src/regions/places.ts";
import { RestoreCheck } from "../../../src/regions/restore-check.ts";

const marks = (receivedMs: number, confirmedMs = 0) => ({
  received: markOfMs(receivedMs),
  confirmed: markOfMs(confirmedMs),
});

function setUp() {
  let stored: LedgerState;
  const save = (state: LedgerState) => {
    stored = structuredClone(state);
  };
  const storage = { save, setAlarm() {}, deleteAlarm() {} };
  const parts = { storage, runtime: { now: () => 0 }, idleMs: 60_000 };
  const restart = (change = {}) => new Ledger(parts, { ...structuredClone(stored), ...change });
  return { ledger: Ledger.create(parts, "enam"), restart };
}

it("takes no crash for a restore", () => {
  const { ledger, restart } = setUp();
  for (let ms = 300; ms < 12_000; ms += 300) {
    ledger.noteWrite(markOfMs(ms));
    ledger.noteReceived("weur", markOfMs(ms));
    expect(restart().compare("weur", marks(ms, ms))).toBe(true);
  }
  // The table need not contain the newest mark, which can stand for a function or a setting.
  restart().close();
  expect(restart().compare("weur", marks(11_700, 11_700))).toBe(true);
  expect(restart().compare("weur", marks(12_701))).toBe(false);
  expect(restart().compare("weur", marks(0, 16_701))).toBe(false);
});

it("finds the loss of a single write after a sleep", () => {
  const { ledger, restart } = setUp();
  ledger.noteWrite(markOfMs(5));
  ledger.noteReceived("weur", markOfMs(7));
  ledger.close();
  const results = [marks(5, 7), marks(6, 7), marks(5, 8)].map((m) => restart().compare("weur", m));
  expect(results).toEqual([true, false, false]);
});

it("finds a restore after newer writes, until that region has been compared", () => {
  const { restart } = setUp();
  restart().noteWrite(markOfMs(9000));
  expect(restart().compare("apac", marks(0))).toBe(true);
  expect(restart().compare("apac", marks(9000))).toBe(true);
  expect(restart().compare("weur", marks(5))).toBe(false);
});

it("ignores limits that release 0.6.0 has left outdated", () => {
  const ledger = setUp().restart({ written: String(markOfMs(900_000)) });
  expect(ledger.compare("weur", marks(900_000))).toBe(true);
  expect(ledger.compare("weur", marks(990_000))).toBe(false);
});

it("keeps a restored primary from serving until every region has answered", async () => {
  let now = 0;
  let silent: RegionName | undefined = "oc";
  const check: RestoreCheck = new RestoreCheck({
    self: "enam",
    regions: ["enam", "weur"],
    ledger: setUp().restart(),
    runtime: { monotonic: () => (now += 1000), after: () => expect.unreachable() },
    ask: async (region) =>
      region === silent ? Promise.reject() : check.compare(region, undefined),
    found() {},
  });
  expect(() => check.compare("weur", marks(5))).toThrow("undo the restore");
  await check.review();
  expect(() => check.requireCurrent()).toThrow("undo the restore");
  silent = undefined;
  await check.review();
  expect(() => check.requireCurrent()).not.toThrow();
});
