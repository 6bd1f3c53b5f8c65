// The alarm and the marks of a region, across crashes.
import { expect, it } from "vitest";
import { Ledger, type LedgerStorage, newLedgerState } from "../../../src/regions/ledger.ts";

function setUp() {
  const disk = { state: newLedgerState("enam"), saves: 0, alarm: undefined as number | undefined };
  const storage: LedgerStorage = {
    save: (state) => Object.assign(disk, { state: structuredClone(state), saves: disk.saves + 1 }),
    setAlarm: (alarm) => Object.assign(disk, { alarm }),
    deleteAlarm: () => Object.assign(disk, { alarm: undefined }),
  };
  const open = (newestStamp = 0n) => {
    const parts = { storage, runtime: { now: () => 0 }, idleMs: 60_000 };
    const ledger = new Ledger(parts, structuredClone(disk.state));
    ledger.open(newestStamp);
    return ledger;
  };
  return { disk, open };
}

it("stores one row and sets the alarm for a series of writes", () => {
  const { disk, open } = setUp();
  const ledger = open();
  for (const mark of [1n, 2n, 3n]) ledger.noteWrite(mark);
  expect(disk).toMatchObject({ saves: 1, alarm: 5000 });
  ledger.settle();
  expect(disk.alarm).toBeUndefined();
  expect(open(9n).written).toBe(3n);
});

it("covers the whole table with its mark after a crash, but not after a sleep", () => {
  const { open } = setUp();
  open().noteWrite(1n);
  const restarted = open(5n);
  expect(restarted.written).toBe(5n);
  restarted.close();
  expect(open(9n)).toMatchObject({ written: 5n, isPending: true });
});

it("doubles the delay of the alarm across restarts, until the next write", () => {
  const { disk, open } = setUp();
  open().noteWrite(1n);
  for (const seconds of [10, 20, 40, 80, 160, 320, 600, 600]) {
    open().renewAlarm();
    expect(disk.alarm).toBe(seconds * 1000);
  }
  open().noteWrite(2n);
  expect(disk.alarm).toBe(5000);
});

it("stores the newest received mark before it sleeps", () => {
  const { disk, open } = setUp();
  const ledger = open();
  for (const mark of [1n, 3n, 2n]) ledger.noteReceived("weur", mark);
  ledger.close();
  expect(disk.saves).toBe(2);
  expect(open().received("weur")).toBe(3n);
});

it("remembers the eviction of an undelivered write after a crash", () => {
  const { open } = setUp();
  const ledger = open();
  ledger.noteWrite(5n);
  expect(open(5n).hasEvictedFor("weur")).toBe(false);
  ledger.noteEvicted(5n, 0n);
  expect(open(5n).hasEvictedFor("weur")).toBe(true);
});
