/**
 * The pace of the scans that compare the data of strict members, on a clock that the test moves.
 */
import { expect, it } from "vitest";
import { Scans } from "../../../../src/strict/checks/scans.ts";
import { lastPositionOf, type Slice } from "../../../../src/strict/checks/slice.ts";
import { encodeTime } from "../../../../src/strict/log/entry.ts";
import { Member } from "../machine-under-test.ts";

const LAST_POSITION = lastPositionOf(new Member().begin().machine.store!);

/** Scans 40 MB, where every slice takes `sliceMs`. */
function scanning(sliceMs: number) {
  const member = new Member().begin();
  member.timeOf = () => 1_000_000;
  for (let key = 0; key < 40; key++) member.run(`SETRANGE old${key} 1000000 x`);
  member.timeOf = (index) => 2_000_000 + index;
  member.run("SET first 1");
  let now = 0;
  const timers = new Set<{ at: number; task: () => void }>();
  const slices: Slice[] = [];
  const scans = new Scans({
    machine: member.machine,
    runtime: {
      monotonic: () => now,
      after: (ms, task) => {
        const timer = { at: now + ms, task };
        timers.add(timer);
        return { cancel: () => void timers.delete(timer) };
      },
    },
    guard: (task) => task(),
    mayCompare: () => true,
    compare: (slice) => {
      slices.push(slice);
      now += sliceMs;
    },
  });
  /** Returns the slices of the next `ms`. */
  const advance = (ms: number): Slice[] => {
    const end = now + ms;
    for (;;) {
      const [next] = [...timers].sort((one, other) => one.at - other.at);
      if (next === undefined || next.at > end) break;
      timers.delete(next);
      now = Math.max(now, next.at);
      next.task();
    }
    now = Math.max(now, end);
    return slices.splice(0);
  };
  return { member, scans, advance };
}

const isFull = ({ since }: Slice) => since === 0n;

it("covers every position once in a full scan, within 2% of the time", () => {
  const { scans, advance } = scanning(50);
  const full = advance(200_000).filter(isFull);
  expect(full.length * 50).toBeLessThan(200_000 * 0.02);
  const pass = full.slice(0, full.findIndex(({ last }) => last === LAST_POSITION) + 1);
  expect(pass.length).toBeGreaterThan(15);
  expect(pass.map(({ first }) => first)).toEqual([
    0n,
    ...pass.slice(0, -1).map(({ last }) => last + 1n),
  ]);
  expect(scans.fullScanMs).toBeGreaterThan(60_000);
});

it("covers a write within 30 s, although a full scan takes minutes, and rests without writes", () => {
  const { member, advance } = scanning(100);
  advance(40_000);
  expect(advance(60_000).every(isFull)).toBe(true);
  member.run("SET second 1");
  const stamp = BigInt.asUintN(64, member.machine.store!.kernel.lastStampSeen());
  const recent = advance(30_000).filter((slice) => !isFull(slice));
  expect(recent).toMatchObject([{ first: 0n, last: LAST_POSITION }]);
  expect(recent[0]!.since).toBeLessThanOrEqual(stamp);
});

it("needs no scan of recent writes while full scans are quick", () => {
  const { member, advance } = scanning(1);
  for (let second = 0; second < 60; second++) {
    member.run("INCR counter");
    expect(advance(1000).every(isFull)).toBe(true);
  }
});

it("repeats the scan of unchanged data after five minutes, and at once after a write", () => {
  const { member, advance } = scanning(1);
  const { machine } = member;
  /** Returns the number of completed scans, while entries advance the time once per second. */
  const scansIn = (seconds: number) => {
    let count = 0;
    for (let second = 0; second < seconds; second++) {
      const index = machine.index + 1;
      const entry = encodeTime(member.timeOf(index), machine.of);
      machine.apply(entry, index, { repliesTo: () => undefined });
      count += advance(1000).filter(({ last }) => last === LAST_POSITION).length;
    }
    return count;
  };
  expect([scansIn(20), scansIn(270), scansIn(40)]).toEqual([1, 0, 1]);
  member.run("SET second 1");
  expect(scansIn(8)).toBeGreaterThan(0);
});

it("scans nothing after stop()", () => {
  const { scans, advance } = scanning(1);
  scans.stop();
  expect(advance(100_000)).toEqual([]);
});
