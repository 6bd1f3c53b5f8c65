// Tests transfers through windows on a model of a link with a delay, a bandwidth and one queue.
import { expect, test } from "vitest";
import type { RingletError } from "../../../../src/base/errors.ts";
import { fetchPages, PageStreams } from "../../../../src/ring/catch-up/page-streams.ts";
import { PageWindow } from "../../../../src/ring/transfer/page-window.ts";
import { runTransfer } from "../../../../src/ring/transfer/transfer.ts";
import { SharedLink } from "../../../../src/sim/network/shared-link.ts";
import { World } from "../../../../src/sim/world.ts";
import { settle } from "../../sim/settle.ts";

function open(roundTripMs: number, bytesPerSecond: number) {
  const world = new World({ seed: "window", settle });
  const link = Object.assign(new SharedLink(), { bytesPerSecond, roundTripMs });
  const runtime = {
    monotonic: () => world.nowMs,
    after: (ms: number, task: () => void) => world.schedule(ms, "timer", task),
  };
  const queueMs = (bytes: number) => link.enqueue(world.nowMs, bytes) - world.nowMs;
  const carry = (bytes: number) =>
    new Promise<number>((resolve) =>
      runtime.after(queueMs(bytes) + link.roundTripMs, () => resolve(bytes)),
    );
  const pings: number[] = [];
  const ping = () => {
    pings.push(queueMs(0) + link.roundTripMs);
    runtime.after(1000, ping);
  };
  ping();
  const newWindow = () =>
    new PageWindow({
      runtime,
      isLocal: false,
      pingMs: () => Math.min(...pings.slice(-8)),
      maxPageBytes: () => 256 * 1024,
      maxQueueBytes: () => 2 ** 26,
      queuedBytes: () => 0,
    });
  /** Starts an endless transfer of one more member. */
  const start = (limit = 1e9) =>
    void runTransfer<number>(newWindow(), {
      next: (bytes) => ({ bytes, send: () => carry(bytes) }),
      sizeOf: (bytes) => bytes,
      bytesPerSecond: () => limit,
      take: (bytes) => {
        link.bytes += bytes;
        return true;
      },
    });
  const rateOver = async (seconds: number) => {
    link.bytes = 0;
    await world.advance(seconds * 1000);
    return link.bytes / seconds;
  };
  return { world, runtime, link, pings, carry, newWindow, start, rateOver };
}

test.each([
  [2, 1e6, 1],
  [20, 1e7, 1],
  [120, 125e3, 9],
  [120, 1e6, 3],
  [120, 5e7, 1],
  [300, 1e7, 9],
  [600, 1e6, 1],
  [1400, 1e7, 1],
])(
  "a link of %d ms and %d bytes/s is filled by %d members without a long queue",
  async (ms, rate, members) => {
    const { world, start, rateOver, pings } = open(ms, rate);
    for (let i = 0; i < members; i++) {
      start();
      await world.advance(2000);
    }
    expect(await rateOver(60)).toBeGreaterThan(0.8 * rate);
    expect(Math.max(...pings) - ms).toBeLessThan(1500);
  },
);

test("a window adapts when the link becomes longer, and when it becomes narrower", async () => {
  const { world, link, start, rateOver, pings } = open(20, 5e6);
  start();
  await world.advance(3000);
  link.roundTripMs = 400;
  await world.advance(25_000);
  expect(await rateOver(10)).toBeGreaterThan(4e6);
  link.bytesPerSecond = 5e5;
  await world.advance(30_000);
  expect(Math.max(...pings.slice(-10))).toBeLessThan(1000);
});

test("a transfer on a long link reaches its rate limit and does not exceed it", async () => {
  const { start, rateOver } = open(300, 1e9);
  start(2e6);
  expect((await rateOver(30)) / 2e6).toBeCloseTo(1, 1);
});

test.each([
  ["streams", 20, undefined],
  ["restarts", 5, "CLOSED"],
])("a copy from a source that %s skips no page", async (source, count, code) => {
  const { world, runtime, carry, newWindow } = open(100, 1e9);
  const serve = (_: number, body: Uint8Array) =>
    Uint8Array.of(body[4] === 19 ? 16 : 0, 0, 0, 0, body[4]! + 1, 0, 0, 0);
  let streams = new PageStreams(runtime, serve, () => false);
  let requests = 0;
  const applied: number[] = [];
  const outcome = fetchPages(newWindow(), {
    first: new Uint8Array(24),
    bytesPerSecond: () => 1e9,
    apply: async (page) => void applied.push(page[4]!),
    request: async (body) => {
      await carry(body.length);
      if (body[0]! < 16) return serve(1, body);
      if (source === "restarts" && requests++ === 5)
        streams = new PageStreams(runtime, serve, () => false);
      return streams.answer(1, body);
    },
  }).catch((error: RingletError) => error.code);
  await world.advance(5000);
  expect(await outcome).toBe(code);
  expect(applied).toEqual(Array.from({ length: count }, (_, i) => i + 1));
});
