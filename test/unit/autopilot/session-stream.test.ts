// Tests that the long replies between instances take turns, so that short ones can pass them.
import { expect, it } from "vitest";
import { SessionStream, TURN_BYTES } from "../../../src/autopilot/forwarding/session-stream.ts";
import { TurnBudget } from "../../../src/base/turn-budget.ts";

const MIB = 1024 * 1024;

/** Returns streams that share a budget, over sessions whose network is never full. */
function instance() {
  const tasks: (() => void)[] = [];
  const runtime = { nextTurn: (task: () => void) => void tasks.push(task) };
  const budget = new TurnBudget(runtime as never, TURN_BYTES);
  const open = (direction: "sending" | "reading") => {
    const seen = { sentBytes: 0, isPaused: false, hasDrained: false };
    const session = {
      isOpen: true,
      bufferedBytes: 0,
      send: ({ length }: Uint8Array) => (seen.sentBytes += length),
      pause: () => (seen.isPaused = true),
      resume: () => (seen.isPaused = false),
    };
    const stream = new SessionStream(session as never);
    if (direction === "sending") stream.sending = () => budget;
    else stream.reading = budget;
    stream.start({
      received() {},
      ended() {},
      closed() {},
      drained: () => (seen.hasDrained = true),
    });
    return { stream, seen };
  };
  const turn = () => {
    for (const task of tasks.splice(0)) task();
  };
  return { open, turn };
}

it("long replies are sent in turns, and a short reply is sent at once", () => {
  const { open, turn } = instance();
  const [first, second, short] = [open("sending"), open("sending"), open("sending")];
  for (const { stream } of [first, second]) stream.write(new Uint8Array(8 * MIB));
  short.stream.write(new Uint8Array(100_000));
  expect(short.stream.bufferedBytes).toBe(0);
  expect(first.seen.sentBytes + second.seen.sentBytes).toBeLessThan(TURN_BYTES + MIB);
  turn();
  expect(second.seen.sentBytes).toBeGreaterThan(MIB);
  expect(first.seen.hasDrained).toBe(false);
  for (let left = 7; left > 0; left--) turn();
  for (const { stream, seen } of [first, second]) {
    expect([stream.bufferedBytes, seen.hasDrained]).toEqual([0, true]);
    expect(seen.sentBytes).toBeGreaterThan(8 * MIB);
  }
});

it("long replies are read in turns, and a turn does not end a pause for a slow client", () => {
  const { open, turn } = instance();
  const streams = [open("reading"), open("reading"), open("reading")] as const;
  const [fast, slow, short] = streams;
  const paused = () => streams.map(({ seen }) => seen.isPaused);
  for (const { stream } of [fast, slow]) stream.received(new Uint8Array(TURN_BYTES));
  short.stream.received(new Uint8Array(100_000));
  fast.stream.resume();
  slow.stream.pause();
  expect(paused()).toEqual([true, true, false]);
  turn();
  expect(paused()).toEqual([false, true, false]);
  slow.stream.resume();
  expect(paused()).toEqual([false, false, false]);
});
