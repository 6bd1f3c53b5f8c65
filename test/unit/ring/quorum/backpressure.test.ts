/**
 * Tests when the host considers a link overloaded, and when the peer is notified of the writes that
 * it missed.
 */
import { describe, expect, test } from "vitest";
import { Settings } from "../../../../src/base/settings/settings.ts";
import { encodeRead, encodeWrite } from "../../../../src/link/frame.ts";
import type { LinkSession } from "../../../../src/link/link.ts";
import { HeldBack } from "../../../../src/ring/quorum/backpressure.ts";
import { LINK_FLAG, NO_SLOT } from "../../../../src/store/kernel/kernel-ring.ts";
import { openStore } from "../../store/store-under-test.ts";

const MIB = 1024 * 1024;
const PEER = 1;
const OTHER = 2;
const KEY = new Uint8Array([107]);

type TestSession = { -readonly [N in keyof LinkSession]: LinkSession[N] };

function open() {
  const store = openStore({ tombstones: true });
  const told: { link: number; since: bigint; until: bigint; heard(): void; lost(): void }[] = [];
  const warnings: string[] = [];
  let nowMs = 1000;
  const heldBack = new HeldBack({
    store,
    runtime: { monotonic: () => nowMs } as ConstructorParameters<typeof HeldBack>[0]["runtime"],
    settings: new Settings({ requestTimeoutMs: 5000, maxLinkQueueBytes: 64 * MIB }),
    log: { debug() {}, info() {}, warn: (text: string) => warnings.push(text), error() {} },
    nameOf: String,
    stampBefore: (ageMs) => 10_000n - BigInt(ageMs),
    keep: () => false,
    tell: ({ link }, { since, until }) =>
      new Promise((resolve, reject) => {
        told.push({
          link,
          since,
          until,
          heard: () => resolve(undefined),
          lost: () => reject(new Error("the link is lost")),
        });
      }),
  });
  const session = (link: number): TestSession => {
    store.kernel.linkOpen(link);
    store.kernel.linkSetFlags(link, LINK_FLAG.up);
    heldBack.opened(link);
    const session = { link, bufferedBytes: 0, lagMs: 0, reachedAt: nowMs, workedAt: -Infinity };
    return Object.defineProperty(session, "queuedBytes", {
      get: () => session.bufferedBytes,
    }) as TestSession;
  };
  const [peer, other] = [session(PEER), session(OTHER)];
  return {
    store,
    heldBack,
    told,
    warnings,
    peer,
    other,
    at: (ms: number) => {
      nowMs = ms;
    },
    /** Runs a tick after both peers have answered all pings. */
    tick: (ms: number, reachedAt = ms) => {
      nowMs = ms;
      peer.reachedAt = ms;
      other.reachedAt = reachedAt;
      heldBack.tell([peer, other]);
    },
  };
}

function write(stamp: bigint): Uint8Array {
  const value = new Uint8Array(1);
  return encodeWrite({ database: 0, flags: 0, stamp, expiry: 0n, node: 0, key: KEY, value });
}

describe("a link", () => {
  test("is marked full above half of its queue limit, and accepts writes again at a quarter", () => {
    const { heldBack, peer } = open();
    const flags = (mib: number): number => {
      peer.bufferedBytes = mib * MIB;
      return heldBack.settle(peer);
    };
    expect(flags(32)).toBe(LINK_FLAG.up);
    expect(flags(33)).toBe(LINK_FLAG.up | LINK_FLAG.full);
    expect(heldBack.takesAll(PEER)).toBe(false);
    expect(heldBack.isBehind(PEER)).toBe(false);
    expect(flags(17)).toBe(LINK_FLAG.up | LINK_FLAG.full);
    expect(flags(16)).toBe(LINK_FLAG.up);
    expect(heldBack.takesAll(PEER)).toBe(true);
  });

  test("is marked as lagging before its queue grows enough to close the session", () => {
    const { heldBack, peer } = open();
    peer.bufferedBytes = 49 * MIB;
    expect(heldBack.settle(peer)).toBe(LINK_FLAG.up | LINK_FLAG.full | LINK_FLAG.behind);
    peer.bufferedBytes = 25 * MIB;
    expect(heldBack.settle(peer)).toBe(LINK_FLAG.up | LINK_FLAG.full | LINK_FLAG.behind);
    peer.bufferedBytes = 24 * MIB;
    expect(heldBack.settle(peer)).toBe(LINK_FLAG.up | LINK_FLAG.full);
  });

  test("is marked as lagging if pings exceed the request timeout while data is queued", () => {
    const { heldBack, peer, at, warnings } = open();
    peer.bufferedBytes = 1;
    peer.lagMs = 5001;
    at(6000);
    heldBack.sending(peer);
    expect(heldBack.settle(peer)).toBe(LINK_FLAG.up);
    at(6001);
    expect(heldBack.settle(peer)).toBe(LINK_FLAG.up | LINK_FLAG.behind);
    expect(heldBack.isBehind(PEER)).toBe(true);
    expect(warnings).toHaveLength(1);
    peer.lagMs = 2501;
    expect(heldBack.settle(peer)).toBe(LINK_FLAG.up | LINK_FLAG.behind);
    peer.lagMs = 2500;
    expect(heldBack.settle(peer)).toBe(LINK_FLAG.up);
  });

  test("is not marked as lagging while the peer runs a long command", () => {
    const { heldBack, peer, at } = open();
    Object.assign(peer, { bufferedBytes: 1, lagMs: 20_000, workedAt: 19_000 });
    at(20_000);
    expect(heldBack.settle(peer)).toBe(LINK_FLAG.up);
  });

  test("is not marked as lagging if responses are late but nothing is queued", () => {
    const { heldBack, peer, at } = open();
    peer.lagMs = 60_000;
    at(60_000);
    heldBack.sending(peer);
    expect(heldBack.settle(peer)).toBe(LINK_FLAG.up);
  });
});

describe("writes that a peer has missed", () => {
  test("are reported to it once as a stamp range, and unsent reads do not count", async () => {
    const { store, heldBack, told, tick } = open();
    store.kernel.observeStamp(1n << 60n);
    const read = encodeRead({ database: 0, flags: 0, key: KEY, stamp: 3n, node: 0 });
    for (const frame of [write(7n), write(5n), read, write(9n)]) heldBack.miss(PEER, frame);
    expect(heldBack.oldestMissed(PEER)).toBe(5n);
    tick(2000);
    tick(2100);
    expect(told).toMatchObject([{ link: PEER, since: 5n, until: 1n << 60n }]);
    expect(heldBack.oldestMissed(PEER)).toBe(5n);
    told[0]!.heard();
    await Promise.resolve();
    expect(heldBack.oldestMissed(PEER)).toBeUndefined();
    tick(2200);
    expect(told).toHaveLength(1);
  });

  test("are reported only after they have reached the other replicas, from which the peer copies", () => {
    const { heldBack, told, tick } = open();
    heldBack.miss(PEER, write(5n));
    tick(2000, 1900);
    tick(9000, 2000);
    expect(told).toEqual([]);
    tick(9100, 2001);
    expect(told).toHaveLength(1);
  });

  test("are not reported while its link accepts no requests", () => {
    const { heldBack, told, tick, peer } = open();
    heldBack.miss(PEER, write(5n));
    peer.bufferedBytes = 40 * MIB;
    heldBack.settle(peer);
    tick(2000);
    tick(2100);
    expect(told).toEqual([]);
    peer.bufferedBytes = 0;
    heldBack.settle(peer);
    tick(2200);
    expect(told).toHaveLength(1);
  });

  test("are reported again if the link is lost before the report is confirmed", async () => {
    const { heldBack, told, tick } = open();
    heldBack.miss(PEER, write(5n));
    tick(2000);
    tick(2100);
    heldBack.miss(PEER, write(8n));
    told[0]!.lost();
    await new Promise((resolve) => setTimeout(resolve));
    expect(heldBack.oldestMissed(PEER)).toBe(5n);
    tick(2200);
    tick(2300);
    expect(told.map(({ since }) => since)).toEqual([5n, 5n]);
  });

  test("include requests that were unanswered when its link closed", () => {
    const { store, heldBack, told, peer, at, tick } = open();
    at(1500);
    peer.reachedAt = 1300;
    heldBack.closed(peer);
    expect(heldBack.oldestMissed(PEER), "everything was answered").toBeUndefined();
    store.kernel.linkRequest(PEER, 0, 0, NO_SLOT);
    heldBack.closed(peer);
    expect(heldBack.oldestMissed(PEER)).toBe(9800n);
    heldBack.opened(PEER);
    tick(1600);
    tick(1700);
    expect(told.map(({ since }) => since)).toEqual([9800n]);
  });

  test("are collected from the kernel, also when the link closes", () => {
    const { heldBack, store, peer } = open();
    const { kernel, memory } = store;
    kernel.ringSetLimits(5000, 10_000, 1 << 20, 16);
    const missInKernel = (stamp: bigint): void => {
      memory.data.setBigUint64(kernel.linkAddress(PEER) + 64, stamp, true);
    };
    missInKernel(0x1_0000_0005n);
    heldBack.settle(peer);
    expect(heldBack.oldestMissed(PEER)).toBe(0x1_0000_0005n);
    missInKernel(3n);
    heldBack.closed(peer);
    expect(heldBack.oldestMissed(PEER)).toBe(3n);
  });
});
