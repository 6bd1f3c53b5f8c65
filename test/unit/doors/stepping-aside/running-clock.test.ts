// Tests for which kinds of work the clock of the probes stands still.
import { expect, it } from "vitest";
import { PauseDetector } from "../../../../src/base/pause-detector.ts";
import { RunningClock } from "../../../../src/doors/stepping-aside/running-clock.ts";

const MIB = 1024 * 1024;

function member() {
  const session = { bufferedBytes: 0, queuedBytes: 0 };
  const counters = { bytesIn: 0, bytesOut: 0 };
  const group = { isHeldUp: false, own: { longWork: { isDelaying: false } } };
  const pause = { mode: undefined as string | undefined };
  return { now: 0, tickMs: 100, session, counters, group, pause };
}

type Member = ReturnType<typeof member>;

const largeEntry = (bytesPerTick: number) => (one: Member) => {
  one.group.own.longWork.isDelaying = true;
  one.counters.bytesIn += bytesPerTick;
};

it.each<[string, (one: Member) => unknown, number]>([
  ["nothing special", () => {}, 5],
  ["a pause of the process", (one) => Object.assign(one, { tickMs: 5000 }), 0],
  ["CLIENT PAUSE", ({ pause }) => Object.assign(pause, { mode: "write" }), 0],
  ["a long entry", ({ group }) => Object.assign(group, { isHeldUp: true }), 0],
  ["large entries that have arrived", (one) => largeEntry(one.now === 0 ? 64 * MIB : 0)(one), 4],
  ["a large entry on a fast link", largeEntry(MIB), 0],
  ["a large entry on a saturated link", largeEntry(10_000), 4],
  ["many small values", (one) => Object.assign(one.counters, { bytesIn: one.now * MIB }), 5],
  [
    "a large frame that is being sent",
    ({ session, counters }) => {
      session.bufferedBytes = counters.bytesOut = 32 * MIB;
    },
    0,
  ],
])("counts the right part of five seconds with %s", (_, beforeTick, wholeSeconds) => {
  const one = member();
  const pauses = new PauseDetector();
  const { session, counters, group, pause } = one;
  const ring = { hub: { counters }, peers: [{ session }], awaitedBytes: () => 0 };
  const node = { runtime: { monotonic: () => one.now }, pauses, ring };
  const clock = new RunningClock(node as never, { strict: { group }, pause, state: {} } as never);
  pauses.start(0);
  while (one.now < 5000) {
    beforeTick(one);
    one.now += one.tickMs;
    pauses.tick(one.now);
    clock.tick(true);
  }
  expect(Math.floor(clock.now().running / 1000)).toBe(wholeSeconds);
});
