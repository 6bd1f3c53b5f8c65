// Tests how a node catches up from other replicas, and when it may serve reads.

import { describe, expect, test } from "vitest";
import { buildPlacement } from "../../../../src/cluster/placement/placement.ts";
import { buildTopology } from "../../../../src/cluster/placement/topology.ts";
import { CatchUp, type PeerState } from "../../../../src/ring/catch-up/catch-up.ts";
import { codec } from "../../codec/codec-under-test.ts";

const EMPTY: PeerState = { forgetful: true, remembersLoss: false, startedWithUs: false, stamp: 0n };
const WHOLE: PeerState = { ...EMPTY, forgetful: false };

/**
 * The catch-up of the node in rack r1 of a datacenter with `racks` racks of one node each; the
 * others are links 1, 2 …
 */
function catchUpOf(
  racks: number,
  remoteRacks = 0,
  parallel = () => 8,
  awaitsPeers = () => false,
): CatchUp {
  const seeds = [
    ...Array.from({ length: racks }, (_, i) => `127.0.0.1:${9001 + i}:r${i + 1}:dc1:0`),
    ...Array.from({ length: remoteRacks }, (_, i) => `127.0.0.1:${9101 + i}:r${i + 1}:dc2:0`),
  ];
  const topology = buildTopology({
    datacenter: "dc1",
    rack: "r1",
    tokens: "0",
    listen: { host: "127.0.0.1", port: 9001 },
    seeds,
  });
  const { sets } = buildPlacement(topology, codec.hashKey);
  return new CatchUp(topology.self, sets, { fenced: true, parallel, awaitsPeers });
}

/** Makes the copies that are due; the links that they came from. */
function copyAll(catchUp: CatchUp, readable: (link: number) => boolean): number[] {
  const copies = catchUp.begin();
  for (const { from } of copies) catchUp.copied(from.index, readable(from.index));
  return copies.map(({ from }) => from.index);
}

describe("a node that has lost its data", () => {
  test("serves no reads until it has copied from a quorum of the other replicas", () => {
    const catchUp = catchUpOf(3);
    catchUp.peerUp(1, WHOLE);
    expect(catchUp.begin()).toMatchObject([{ from: { index: 1 }, since: 0n }]);
    catchUp.copied(1, true);
    expect(catchUp.fenced).toBe(true);
    catchUp.peerUp(2, WHOLE);
    expect(copyAll(catchUp, () => true)).toEqual([2]);
    expect(catchUp.fenced).toBe(false);
    expect(catchUp.loss).toBeUndefined();
    expect(catchUp.startedFromReachable).toBe(false);
  });

  test("must copy from three of the four other replicas if there are five", () => {
    const catchUp = catchUpOf(5);
    for (const link of [1, 2]) catchUp.peerUp(link, WHOLE);
    copyAll(catchUp, () => true);
    expect(catchUp.fenced).toBe(true);
    catchUp.peerUp(3, WHOLE);
    copyAll(catchUp, () => true);
    expect(catchUp.fenced).toBe(false);
  });

  test("copies in parallel up to the current concurrency limit", () => {
    let parallel = 1;
    const catchUp = catchUpOf(4, 0, () => parallel);
    for (const link of [1, 2, 3]) catchUp.peerUp(link, WHOLE);
    expect(catchUp.begin()).toHaveLength(1);
    expect(catchUp.begin()).toEqual([]);
    parallel = 3;
    expect(catchUp.begin()).toHaveLength(2);
  });

  test("is not delayed by copies from another datacenter", () => {
    const catchUp = catchUpOf(2, 3, () => 2);
    for (const link of [2, 3, 4]) catchUp.peerUp(link, WHOLE);
    expect(catchUp.begin().map(({ from }) => from.index)).toEqual([2, 3]);
    catchUp.peerUp(1, WHOLE);
    expect(catchUp.begin().map(({ from }) => from.index)).toEqual([1]);
    catchUp.copied(1, true);
    expect(catchUp.fenced).toBe(false);
  });

  test("copies everything again if it loses its data while running, and discards copies in progress", () => {
    const catchUp = catchUpOf(3);
    for (const link of [1, 2]) catchUp.peerUp(link, EMPTY);
    copyAll(catchUp, () => false);
    for (const link of [1, 2]) catchUp.peerUp(link, { ...WHOLE, startedWithUs: true, stamp: 5n });
    copyAll(catchUp, () => true);
    expect(catchUp.fenced).toBe(false);
    catchUp.mayLack(0n);
    expect(catchUp.begin()).toHaveLength(2);
    catchUp.peerDown(2);
    catchUp.lose();
    expect(catchUp.forgotten).toBeUndefined();
    catchUp.copied(1, true);
    catchUp.copied(2, true);
    expect(catchUp.fenced).toBe(true);
    expect(copyAll(catchUp, () => true)).toEqual([1]);
    expect(catchUp.fenced).toBe(true);
    catchUp.peerUp(1, { ...WHOLE, stamp: 7n });
    catchUp.peerUp(2, { ...WHOLE, stamp: 9n });
    expect(catchUp.forgotten).toBe(9n);
    expect(copyAll(catchUp, () => true)).toEqual([2]);
    expect(catchUp.fenced).toBe(false);
    expect(catchUp.forgotten).toBe(0n);
  });

  test("is not fenced if it is the only replica", () => {
    expect(catchUpOf(1).fenced).toBe(false);
  });

  test("restarts a copy that fails", () => {
    const catchUp = catchUpOf(2);
    catchUp.peerUp(1, WHOLE);
    expect(catchUp.begin()).toHaveLength(1);
    expect(catchUp.begin()).toHaveLength(0);
    catchUp.failed(1);
    expect(catchUp.fenced).toBe(true);
    expect(copyAll(catchUp, () => true)).toEqual([1]);
    expect(catchUp.fenced).toBe(false);
  });

  test("copies again from a peer that was empty during the first copy and now serves reads", () => {
    const catchUp = catchUpOf(3);
    catchUp.peerUp(1, WHOLE);
    catchUp.peerUp(2, EMPTY);
    const copies = catchUp.begin();
    expect(copies).toHaveLength(2);
    // Node 1 is cut off before its copy is complete.
    catchUp.peerDown(1);
    catchUp.failed(1);
    catchUp.peerUp(2, WHOLE);
    catchUp.copied(2, false);
    expect(catchUp.fenced).toBe(true);
    expect(copyAll(catchUp, () => true)).toEqual([2]);
    expect(catchUp.fenced).toBe(true);
  });
});

describe("a range in which most replicas have no data", () => {
  test("starts empty once a majority of its replicas is connected", () => {
    const catchUp = catchUpOf(3);
    catchUp.peerUp(1, EMPTY);
    expect(catchUp.fenced).toBe(true);
    expect(copyAll(catchUp, () => false)).toEqual([1]);
    expect(catchUp.fenced).toBe(false);
    expect(catchUp.startedFromReachable).toBe(true);
    expect(catchUp.loss).toBeUndefined();
  });

  test("starts on a second node if the first node started together with it", () => {
    const catchUp = catchUpOf(3);
    catchUp.peerUp(1, { ...WHOLE, startedWithUs: true });
    expect(copyAll(catchUp, () => true)).toEqual([1]);
    expect(catchUp.fenced).toBe(false);
  });

  test("stays fenced if its only peer started without this node", () => {
    const catchUp = catchUpOf(3);
    catchUp.peerUp(1, WHOLE);
    copyAll(catchUp, () => true);
    expect(catchUp.fenced).toBe(true);
  });

  test("first copies from the reachable replicas, and reports the data as kept if a peer still has it", () => {
    const catchUp = catchUpOf(3);
    catchUp.peerUp(1, EMPTY);
    catchUp.peerUp(2, { ...WHOLE, remembersLoss: true, stamp: 9n });
    // It knows the present epoch from now on, and says nothing of another one any more.
    catchUp.peerUp(2, { ...WHOLE, stamp: 9n });
    const copies = catchUp.begin();
    catchUp.copied(1, false);
    expect(catchUp.fenced).toBe(true);
    expect(copies).toHaveLength(2);
    catchUp.copied(2, true);
    expect([catchUp.fenced, catchUp.loss]).toEqual([false, "kept"]);
  });

  test("reports data loss only if there was data and no reachable replica still has it", () => {
    const startWith = (remembered: PeerState): CatchUp => {
      const catchUp = catchUpOf(3);
      for (const link of [1, 2]) catchUp.peerUp(link, { ...remembered, remembersLoss: link === 1 });
      copyAll(catchUp, () => false);
      expect(catchUp.fenced).toBe(false);
      return catchUp;
    };
    expect(startWith(EMPTY).loss).toBeUndefined();
    const catchUp = startWith({ ...EMPTY, stamp: 9n });
    expect(catchUp.loss).toBe("gone");
    catchUp.peerUp(2, { ...WHOLE, remembersLoss: true, stamp: 9n });
    expect(catchUp.loss).toBe("kept");
  });

  test("reports the data as kept if a peer that still has it connects after the start", () => {
    const catchUp = catchUpOf(3);
    catchUp.peerUp(1, EMPTY);
    copyAll(catchUp, () => false);
    expect([catchUp.fenced, catchUp.loss]).toEqual([false, undefined]);
    catchUp.peerUp(2, { ...WHOLE, remembersLoss: true, stamp: 9n });
    expect(catchUp.loss).toBe("kept");
  });

  test("does not wait for a datacenter that has only Dynomite nodes", () => {
    const catchUp = catchUpOf(1, 1);
    expect(catchUp.fenced).toBe(true);
    catchUp.peerIsOfC(1);
    expect(catchUp.fenced).toBe(false);
  });

  test("waits for a limited time for another datacenter that may have the data", () => {
    const catchUp = catchUpOf(1, 1);
    expect(catchUp.fenced).toBe(true);
    catchUp.stopWaiting();
    expect(catchUp.fenced).toBe(false);

    const patient = catchUpOf(1, 1);
    patient.peerUp(1, WHOLE);
    expect(copyAll(patient, () => true)).toEqual([1]);
    expect(patient.fenced).toBe(false);
  });

  test("is copied from another datacenter that has the data", () => {
    const catchUp = catchUpOf(2, 2);
    catchUp.peerUp(1, EMPTY);
    catchUp.peerUp(2, WHOLE);
    const copies = catchUp.begin().map(({ from }) => from.index);
    expect(copies).toEqual([1, 2]);
    catchUp.copied(1, false);
    expect(catchUp.fenced).toBe(true);
    catchUp.copied(2, true);
    expect(catchUp.fenced).toBe(false);
  });
});

describe("a node that may have missed writes", () => {
  function started(): CatchUp {
    const catchUp = catchUpOf(3);
    for (const link of [1, 2]) catchUp.peerUp(link, WHOLE);
    copyAll(catchUp, () => true);
    expect(catchUp.fenced).toBe(false);
    expect(catchUp.busy).toBe(false);
    return catchUp;
  }

  test("copies newer writes from every reachable replica while it serves reads", () => {
    const catchUp = started();
    catchUp.mayLack(500n);
    catchUp.mayLack(700n);
    expect(catchUp.busy).toBe(true);
    const copies = catchUp.begin();
    expect(copies.map(({ from, since }) => [from.index, since])).toEqual([
      [1, 500n],
      [2, 500n],
    ]);
    expect(catchUp.fenced).toBe(false);
    catchUp.copied(1, true);
    expect(catchUp.busy).toBe(true);
    catchUp.copied(2, true);
    expect(catchUp.busy).toBe(false);
  });

  test("runs another round for writes that it may have missed during a round", () => {
    const catchUp = started();
    catchUp.mayLack(500n);
    catchUp.begin();
    catchUp.mayLack(900n);
    catchUp.copied(1, true);
    catchUp.copied(2, true);
    expect(catchUp.begin().map(({ since }) => since)).toEqual([900n, 900n]);
  });

  test("resumes an interrupted copy when the peer reconnects", () => {
    const catchUp = started();
    catchUp.mayLack(500n);
    catchUp.begin();
    catchUp.peerDown(2);
    catchUp.failed(2);
    catchUp.copied(1, true);
    expect(catchUp.busy).toBe(false);
    catchUp.mayLack(900n);
    catchUp.peerUp(2, WHOLE);
    expect(catchUp.begin().map(({ from, since }) => [from.index, since])).toEqual([
      [1, 900n],
      [2, 500n],
    ]);
  });

  test("copies only the stamp range that it may have missed", () => {
    const catchUp = started();
    catchUp.mayLack(500n, undefined, 600n);
    catchUp.mayLack(650n, undefined, 700n);
    catchUp.mayLack(800n, undefined, 799n);
    expect(catchUp.begin().map(({ since, until }) => [since, until])).toEqual([
      [500n, 700n],
      [500n, 700n],
    ]);
  });

  test("copies a lost peer's writes once from each other replica, until the peer returns", () => {
    const catchUp = started();
    catchUp.peerDown(1);
    catchUp.peerLost(1, 500n);
    expect(catchUp.begin()).toMatchObject([{ from: { index: 2 }, since: 500n }]);
    catchUp.failed(2);
    expect(catchUp.busy).toBe(true);
    expect(copyAll(catchUp, () => true)).toEqual([2]);
    expect(catchUp.busy).toBe(false);
    expect(catchUp.begin()).toEqual([]);
    catchUp.peerUp(1, WHOLE);
    catchUp.peerFound(1);
    expect(catchUp.begin()).toEqual([]);
  });

  test("forgets a departed member only when its writes have been copied from every replica", () => {
    const catchUp = started();
    const forget = () => catchUp.forgetDeparted((link) => link !== 7);
    catchUp.peerLost(7, 500n);
    catchUp.peerDown(1);
    expect(copyAll(catchUp, () => true)).toEqual([2]);
    forget();
    expect(catchUp.lacksSince).toBe(500n);
    catchUp.peerUp(1, WHOLE);
    expect(copyAll(catchUp, () => true)).toEqual([1]);
    forget();
    expect(catchUp.lacksSince).toBeUndefined();
  });

  test("restricts a copy to one peer's writes, but not if it may have missed writes of two peers", () => {
    const catchUp = started();
    catchUp.mayLackOf(1, 500n);
    expect(catchUp.begin()).toMatchObject([
      { from: { index: 1 }, since: 500n, by: 1 },
      { from: { index: 2 }, since: 500n, by: 1 },
    ]);
    catchUp.failed(2);
    catchUp.mayLackOf(2, 700n);
    expect(catchUp.begin().map(({ since, by }) => [since, by])).toEqual([[500n, undefined]]);
  });

  test("copies the writes of all nodes if the lost peer may have forwarded writes of another datacenter", () => {
    const catchUp = catchUpOf(3, 2);
    for (const link of [1, 2, 3, 4]) catchUp.peerUp(link, WHOLE);
    while (copyAll(catchUp, () => true).length > 0);
    catchUp.mayLackOf(1, 500n);
    expect(new Set(catchUp.begin().map(({ by }) => by))).toEqual(new Set([undefined]));
  });

  test("does not treat a copy of one peer's writes as a full copy", () => {
    const catchUp = started();
    catchUp.mayLackOf(1, 0n);
    copyAll(catchUp, () => true);
    catchUp.fence();
    expect(catchUp.begin()).toHaveLength(2);
  });

  test("waits briefly for lost peers before it copies, because they may have hints for it", () => {
    let waits = true;
    const catchUp = catchUpOf(3, 0, undefined, () => waits);
    for (const link of [1, 2]) catchUp.peerUp(link, WHOLE);
    copyAll(catchUp, () => true);
    for (const link of [1, 2]) {
      catchUp.peerDown(link);
      catchUp.peerLost(link, 500n);
    }
    catchUp.peerUp(1, WHOLE);
    catchUp.peerFound(1);
    expect(catchUp.begin()).toEqual([]);
    waits = false;
    expect(catchUp.begin()).toMatchObject([{ from: { index: 1 }, since: 500n }]);
    catchUp.copied(1, true);
    catchUp.peerUp(2, WHOLE);
    catchUp.peerFound(2);
    expect(catchUp.begin()).toEqual([]);
  });

  test("copies only from the members of the affected datacenter", () => {
    const catchUp = catchUpOf(3, 2);
    for (const link of [1, 2, 3, 4]) catchUp.peerUp(link, WHOLE);
    while (copyAll(catchUp, () => true).length > 0);
    catchUp.mayLack(500n, "dc1");
    expect(catchUp.begin().map(({ from }) => from.index)).toEqual([1, 2]);
    for (const link of [1, 2]) catchUp.copied(link, true);
    catchUp.mayLack(500n, "dc2");
    expect(catchUp.begin().map(({ from }) => from.index)).toEqual([3, 4]);
  });

  test("also copies everything from another datacenter after it has started to serve reads", () => {
    const catchUp = catchUpOf(2, 1);
    catchUp.peerUp(1, WHOLE);
    copyAll(catchUp, () => true);
    expect(catchUp.fenced).toBe(false);
    catchUp.peerUp(2, WHOLE);
    expect(catchUp.begin()).toMatchObject([{ from: { index: 2 }, since: 0n }]);
  });

  test("copies everything and serves no reads once it is fenced", () => {
    const catchUp = started();
    catchUp.fence();
    expect(catchUp.fenced).toBe(true);
    expect(catchUp.begin().map(({ since }) => since)).toEqual([0n, 0n]);
  });
});

describe("the highest stamp that a node may have acknowledged before it lost its data", () => {
  const SEEN: PeerState = { ...WHOLE, stamp: 5n };

  test("is known once enough peers have reported to intersect every quorum", () => {
    const catchUp = catchUpOf(3);
    expect(catchUp.forgotten).toBeUndefined();
    catchUp.peerUp(1, SEEN);
    expect(catchUp.forgotten).toBeUndefined();
    catchUp.peerUp(2, { ...WHOLE, stamp: 3n });
    expect(catchUp.forgotten).toBe(5n);
    const five = catchUpOf(5);
    for (const link of [1, 2]) five.peerUp(link, SEEN);
    expect(five.forgotten).toBeUndefined();
    five.peerUp(3, { ...WHOLE, stamp: 7n });
    expect(five.forgotten).toBe(7n);
  });

  test("is based on each peer's first report, even if the peer disconnects", () => {
    const catchUp = catchUpOf(3);
    catchUp.peerUp(1, SEEN);
    catchUp.peerUp(1, { ...SEEN, stamp: 9n });
    catchUp.peerDown(1);
    catchUp.peerUp(2, SEEN);
    expect(catchUp.forgotten).toBe(5n);
  });

  test("ignores a peer that has also lost its data, until that peer has recovered", () => {
    const catchUp = catchUpOf(5);
    for (const link of [1, 2]) catchUp.peerUp(link, SEEN);
    catchUp.peerUp(3, { ...EMPTY, stamp: 4n });
    expect(catchUp.forgotten).toBeUndefined();
    catchUp.peerUp(3, { ...WHOLE, stamp: 9n });
    expect(catchUp.forgotten).toBe(9n);
  });

  test("comes from the reachable peers, including another datacenter, if most replicas lost their data", () => {
    const alone = catchUpOf(3);
    alone.peerUp(1, { ...EMPTY, stamp: 4n });
    expect(alone.forgotten).toBe(4n);
    const catchUp = catchUpOf(3, 3);
    for (const link of [1, 2]) catchUp.peerUp(link, EMPTY);
    expect(catchUp.forgotten).toBeUndefined();
    catchUp.peerUp(3, SEEN);
    expect(catchUp.forgotten).toBe(5n);
  });

  test("is 0 once the node has copied its ranges, even if it is fenced again for missed writes", () => {
    const catchUp = catchUpOf(3);
    for (const link of [1, 2]) catchUp.peerUp(link, SEEN);
    copyAll(catchUp, () => true);
    expect(catchUp.forgotten).toBe(0n);
    catchUp.fence();
    expect(catchUp.fenced).toBe(true);
    expect(catchUp.forgotten).toBe(0n);
  });
});
