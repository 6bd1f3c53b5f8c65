/**
 * Tests applying records by stamp: the same record wins in any order, including tombstones, expiry,
 * floors and objects.
 */
import { describe, expect, test } from "vitest";
import { FRAME_FLAG } from "../../../../src/link/frame.ts";
import { APPLIED } from "../../../../src/store/kernel/kernel-ring.ts";
import { openKernel, START_MS } from "../../store/store-under-test.ts";
import { PeerKernel, stampAt, TOMBSTONE } from "./peer-kernel.ts";

const kernel = openKernel();

interface Arrival {
  readonly value?: string;
  readonly stamp: bigint;
  readonly node?: number;
  readonly expiry?: number;
}

/**
 * Applies records of one key in this order to an empty table: the codes, and what is held at the
 * end.
 */
function arrive(...arrivals: readonly Arrival[]) {
  const peer = new PeerKernel({ kernel });
  const codes = arrivals.map(({ value, stamp, node = 1, expiry = 0 }) =>
    peer.apply("key", value ?? "", stamp, {
      node,
      expiry,
      flags: value === undefined ? FRAME_FLAG.tombstone : 0,
    }),
  );
  return { codes, held: peer.held("key"), read: peer.get("key") };
}

describe("of two records for the same key,", () => {
  const cases: readonly [name: string, older: Arrival, newer: Arrival][] = [
    ["the larger stamp", { value: "a", stamp: stampAt(1) }, { value: "b", stamp: stampAt(2) }],
    [
      "the higher node ID with an equal stamp",
      { value: "a", stamp: stampAt(1), node: 3 },
      { value: "b", stamp: stampAt(1), node: 0x8001 },
    ],
    [
      "a current stamp against a stamp from 1970",
      { value: "a", stamp: 5n },
      { value: "b", stamp: stampAt(1) },
    ],
    ["a newer tombstone", { value: "a", stamp: stampAt(1) }, { stamp: stampAt(1, 1) }],
    ["a value newer than a tombstone", { stamp: stampAt(1) }, { value: "b", stamp: stampAt(2) }],
    ["the newer of two tombstones", { stamp: stampAt(1), node: 4 }, { stamp: stampAt(1), node: 5 }],
    [
      "a shorter value",
      { value: "a".repeat(5000), stamp: stampAt(1) },
      { value: "b", stamp: stampAt(2) },
    ],
    [
      "a longer value",
      { value: "a", stamp: stampAt(1) },
      { value: "b".repeat(5000), stamp: stampAt(2) },
    ],
    [
      "a value that expires",
      { value: "a", stamp: stampAt(1) },
      { value: "b", stamp: stampAt(2), expiry: START_MS + 1000 },
    ],
    [
      "a value that does not expire",
      { value: "a", stamp: stampAt(1), expiry: START_MS + 1000 },
      { value: "b", stamp: stampAt(2) },
    ],
  ];
  test.each(cases)("%s wins in both orders of arrival", (_, older, newer) => {
    const forward = arrive(older, newer);
    const backward = arrive(newer, older);
    expect(forward.codes).toEqual([APPLIED.applied, APPLIED.applied]);
    expect(backward.codes).toEqual([APPLIED.applied, APPLIED.stale]);
    expect(forward.held).toEqual(backward.held);
    expect(forward.held).toMatchObject({
      stamp: newer.stamp,
      node: newer.node ?? 1,
      expiry: newer.expiry ?? 0,
      flags: newer.value === undefined ? TOMBSTONE : 0,
      value: newer.value ?? "",
    });
    expect(forward.read).toBe(newer.value);
  });

  test("a duplicate of the first changes nothing", () => {
    const record = { value: "a", stamp: stampAt(1), expiry: START_MS + 50 };
    const { codes, held } = arrive(record, record);
    expect(codes).toEqual([APPLIED.applied, APPLIED.equal]);
    expect(held?.expiry).toBe(START_MS + 50);
    expect(arrive({ stamp: stampAt(1) }, { stamp: stampAt(1) }).codes).toEqual([
      APPLIED.applied,
      APPLIED.equal,
    ]);
  });
});

describe("expiry", () => {
  test("an expired record is stored as a tombstone with its stamp, whether or not the key existed", () => {
    const expired = { value: "gone", stamp: stampAt(2), node: 7, expiry: START_MS - 1 };
    for (const arrivals of [[expired], [{ value: "was", stamp: stampAt(1) }, expired]]) {
      const { held, read } = arrive(...arrivals);
      expect(read).toBeUndefined();
      // When it has expired says from when on it may go.
      const { stamp, node, expiry } = expired;
      expect(held).toEqual({ stamp, node, expiry, flags: TOMBSTONE, value: "" });
    }
  });

  test("a duplicate of a locally expired record counts as equal, whether or not the key was accessed", () => {
    for (const find of [false, true]) {
      const peer = new PeerKernel({ kernel });
      peer.apply("key", "value", stampAt(1), { node: 9, expiry: START_MS + 10 });
      kernel.setNow(START_MS + 11);
      if (find) expect(peer.get("key")).toBeUndefined();
      expect(peer.apply("key", "value", stampAt(1), { node: 9, expiry: START_MS + 10 })).toBe(
        APPLIED.equal,
      );
      expect(peer.get("key")).toBeUndefined();
      expect(peer.held("key")).toMatchObject({ stamp: stampAt(1), node: 9, flags: TOMBSTONE });
    }
  });

  test("an expiry tombstone keeps the writer's node ID, even if its stamp is the newest seen", () => {
    const peer = new PeerKernel({ kernel, node: 2 });
    peer.apply("key", "value", stampAt(1), { node: 9, expiry: START_MS + 10 });
    expect(kernel.lastStampSeen()).toBe(stampAt(1));
    kernel.setNow(START_MS + 11);
    expect(peer.get("key")).toBeUndefined();
    expect(peer.held("key")).toMatchObject({ stamp: stampAt(1), node: 9, flags: TOMBSTONE });
  });
});

describe("floors", () => {
  test("remove records at or below them, keep newer ones, and refuse late writes at or below them", () => {
    const peer = new PeerKernel({ kernel });
    peer.apply("old", "value", stampAt(1), { node: 1 });
    peer.apply("at", "value", stampAt(2), { node: 5 });
    peer.apply("grave", "", stampAt(1), { flags: FRAME_FLAG.tombstone });
    peer.apply("above", "value", stampAt(2), { node: 6 });
    peer.apply("new", "value", stampAt(3), { expiry: START_MS + 1000 });
    peer.apply("elsewhere", "value", stampAt(1), { database: 3 });
    kernel.setFloor(0, stampAt(2), 5);
    expect(["old", "at", "above", "new"].map((key) => peer.get(key))).toEqual([
      undefined,
      undefined,
      "value",
      "value",
    ]);
    expect(peer.held("grave")).toBeUndefined();
    expect(peer.get("elsewhere", 3)).toBe("value");
    expect(kernel.hostCount(0)).toBe(2);
    expect(kernel.volatileCount(0)).toBe(1);
    expect(kernel.floorOf(0)).toBe(stampAt(2));
    expect(kernel.floorNodeOf(0)).toBe(5);
    expect(peer.apply("at", "value", stampAt(2), { node: 5 })).toBe(APPLIED.stale);
    expect(peer.apply("late", "", stampAt(1), { flags: FRAME_FLAG.tombstone })).toBe(APPLIED.stale);
    expect(peer.apply("late", "value", stampAt(2), { node: 6 })).toBe(APPLIED.applied);
  });

  test("never decrease", () => {
    const peer = new PeerKernel({ kernel });
    kernel.setFloor(0, stampAt(5), 1);
    kernel.setFloor(0, stampAt(4), 9);
    expect(kernel.floorOf(0)).toBe(stampAt(5));
    expect(peer.apply("key", "value", stampAt(5), { node: 1 })).toBe(APPLIED.stale);
    peer.kernel.setFloor(16, stampAt(9), 1);
    expect(peer.apply("key", "value", stampAt(6))).toBe(APPLIED.applied);
  });

  test("keep exactly the newer records in a table of many segments", () => {
    const peer = new PeerKernel({ kernel });
    for (let i = 0; i < 40_000; i++) peer.apply(`key:${i}`, "v", stampAt(i % 10, i), { node: 1 });
    kernel.setFloor(0, stampAt(4, 0xffff), 1);
    expect(kernel.hostCount(0)).toBe(20_000);
    for (let i = 0; i < 40_000; i += 7) {
      expect(peer.get(`key:${i}`)).toBe(i % 10 > 4 ? "v" : undefined);
    }
  });

  test.each([0, 2, 4])(
    "keep the newer records if only %i pages are free for a new index",
    (left) => {
      const peer = new PeerKernel({ kernel, ceilingBytes: 32 << 20 });
      for (let i = 0; i < 40_000; i++) peer.apply(`key:${i}`, "v", stampAt(i % 2, i), { node: 1 });
      const pages: number[] = [];
      for (let page = 1; page !== 0;) {
        page = kernel.takePages(1, 1) >>> 0;
        if (page !== 0) pages.push(page);
      }
      for (const page of pages.slice(0, left)) kernel.freePages(page, 1);
      kernel.setFloor(0, stampAt(0, 0xffff), 1);
      expect(kernel.hostCount(0)).toBe(20_000);
      for (let i = 0; i < 40_000; i += 7) {
        expect(peer.get(`key:${i}`)).toBe(i % 2 === 1 ? "v" : undefined);
      }
      while (kernel.hostFree() !== 0);
      const only = new PeerKernel();
      for (let i = 1; i < 40_000; i += 2) only.apply(`key:${i}`, "v", stampAt(1, i), { node: 1 });
      expect(kernel.digest(0, 1)).toBe(only.kernel.digest(0, 1));
      expect(kernel.counter(1)).toBe(only.kernel.counter(1));
    },
  );

  test("keep a record with the same stamp and a higher node ID", () => {
    const peer = new PeerKernel({ kernel });
    peer.apply("older", "v", stampAt(1), { node: 1 });
    peer.apply("same", "v", stampAt(1), { node: 2 });
    peer.apply("newer", "v", stampAt(1), { node: 3 });
    kernel.setFloor(0, stampAt(1), 2);
    expect(["older", "same", "newer"].map((key) => peer.get(key))).toEqual([
      undefined,
      undefined,
      "v",
    ]);
  });

  test("above all records empty the database and free its memory", () => {
    const peer = new PeerKernel({ kernel });
    for (let i = 0; i < 20_000; i++) peer.apply(`key:${i}`, "v", stampAt(1, i), { node: 1 });
    kernel.setFloor(0, stampAt(2), 1);
    expect(kernel.hostCount(0)).toBe(0);
    while (kernel.hostFree() !== 0);
    expect(kernel.counter(1)).toBe(0);
    expect(kernel.counter(3)).toBe(0);
  });
});

describe("collections", () => {
  test("are replaced by a newer string or tombstone", () => {
    for (const value of ["string", undefined]) {
      const peer = new PeerKernel({ kernel });
      peer.object("key", stampAt(1));
      const flags = value === undefined ? FRAME_FLAG.tombstone : 0;
      expect(peer.apply("key", value ?? "", stampAt(2), { flags })).toBe(APPLIED.applied);

      expect(peer.get("key")).toBe(value);
      expect(peer.held("key")).toMatchObject({ stamp: stampAt(2), node: 1 });
    }
  });

  test("survive an older string or tombstone, and a malformed state is passed to the host", () => {
    const peer = new PeerKernel({ kernel });
    peer.object("key", stampAt(2));
    expect(peer.apply("key", "value", stampAt(1))).toBe(APPLIED.stale);
    expect(peer.apply("key", "", stampAt(1), { flags: FRAME_FLAG.tombstone })).toBe(APPLIED.stale);
    expect(peer.apply("other", "state", stampAt(9), { flags: FRAME_FLAG.object })).toBe(
      APPLIED.object,
    );
    expect(peer.held("key")).toMatchObject({ stamp: stampAt(2) });
    expect(peer.held("other")).toBeUndefined();
  });
});

describe("clocks", () => {
  test("a stamp beyond the clock skew limit is refused and does not advance the clock", () => {
    const peer = new PeerKernel({ kernel });
    kernel.ringSetLimits(5000, 10_000, 1000, 1000);
    expect(peer.apply("key", "value", stampAt(10_001))).toBe(APPLIED.tooFarAhead);
    expect(peer.apply("key", "value", 0xffff_ffff_ffff_ffffn)).toBe(APPLIED.tooFarAhead);
    expect(kernel.lastStampSeen()).toBe(0n);
    expect(peer.apply("key", "value", stampAt(10_000, 7))).toBe(APPLIED.applied);
    expect(kernel.lastStampSeen()).toBe(stampAt(10_000, 7));
    expect(kernel.hostMint()).toBe(stampAt(10_000, 8));
  });

  test("a stamp within the skew limit of the newest seen stamp is accepted, regardless of the wall clock", () => {
    const peer = new PeerKernel({ kernel });
    kernel.ringSetLimits(5000, 10_000, 1000, 1000);
    kernel.observeStamp(stampAt(600_000));
    expect(peer.apply("key", "value", stampAt(600_000, 1))).toBe(APPLIED.applied);
    expect(peer.apply("key", "value", stampAt(610_000))).toBe(APPLIED.applied);
    expect(peer.apply("key", "value", stampAt(620_001))).toBe(APPLIED.tooFarAhead);
    expect(kernel.lastStampSeen()).toBe(stampAt(610_000));
  });
});

describe("memory", () => {
  test("at maxmemory new values are refused, but duplicates and deletions are accepted", () => {
    const peer = new PeerKernel({ kernel });
    peer.apply("key", "value", stampAt(1));
    peer.apply("other", "value", stampAt(1));
    kernel.setMaxMemory(1, 0);
    expect(peer.apply("new", "value", stampAt(1))).toBe(APPLIED.noMemory);
    expect(peer.apply("key", "newer", stampAt(2))).toBe(APPLIED.noMemory);
    expect(peer.get("key")).toBe("value");
    expect(peer.apply("key", "value", stampAt(1))).toBe(APPLIED.equal);
    expect(peer.apply("key", "value", stampAt(0))).toBe(APPLIED.stale);
    expect(peer.apply("key", "", stampAt(3), { flags: FRAME_FLAG.tombstone })).toBe(
      APPLIED.applied,
    );
    expect(peer.apply("missing", "", stampAt(3), { flags: FRAME_FLAG.tombstone })).toBe(
      APPLIED.applied,
    );
    kernel.setMaxMemory(0, 0);
  });
});
