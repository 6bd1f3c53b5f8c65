// Tests the estimate of a peer's clock on a link that queues data in one direction.
import { expect, it } from "vitest";
import { hasDistantClock } from "../../../src/cluster/peers/clock-watch.ts";
import type { LinkSession } from "../../../src/link/link.ts";
import { RoundTrip } from "../../../src/link/round-trip.ts";

type Ping = readonly [outMs: number, backMs: number, peerAheadMs: number];

function measure(pings: readonly Ping[]): LinkSession {
  const trip = new RoundTrip(0, 0);
  for (const [index, [outMs, backMs, peerAheadMs]] of pings.entries()) {
    const arrivesAt = index * 1000 + outMs;
    trip.add(outMs + backMs, arrivesAt + peerAheadMs, arrivesAt + backMs);
  }
  return { rttMs: trip.rttMs, clockOffsetMs: trip.clockOffsetMs(0, 0) } as LinkSession;
}

const CALM: Ping = [60, 60, 0];
const many = (...ping: Ping): Ping[] => Array(20).fill(ping);

it("congestion does not change the clock offset", () => {
  expect(measure([CALM, ...many(30_000, 60, 0)]).clockOffsetMs).toBe(0);
  expect(measure([CALM, ...many(60, 30_000, 0)]).clockOffsetMs).toBe(0);
});

it("a link that is congested from the start does not prove a wrong clock", () => {
  expect(hasDistantClock(measure(many(30_000, 60, 0)), 10_000)).toBe(false);
});

it("a wrong clock is noticed despite congestion", () => {
  expect(hasDistantClock(measure([CALM, ...many(3000, 60, 30_000)]), 10_000)).toBe(true);
});

it("the first ping after a jump shows the jump, even if earlier pings were faster", () => {
  expect(measure([CALM, [70, 70, 5000]]).clockOffsetMs).toBe(5000);
});
