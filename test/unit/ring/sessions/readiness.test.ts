// Tests which members a starting node must reach before it is ready for clients.
import { describe, expect, it } from "vitest";
import { SILENT } from "../../../../src/base/logger.ts";
import { Settings } from "../../../../src/base/settings/settings.ts";
import { ClockWatch } from "../../../../src/cluster/peers/clock-watch.ts";
import { GuardedClock } from "../../../../src/cluster/peers/guarded-clock.ts";
import { Peers } from "../../../../src/cluster/peers/peers.ts";
import { Readiness } from "../../../../src/cluster/peers/readiness.ts";
import { buildPlacement } from "../../../../src/cluster/placement/placement.ts";
import { buildTopology } from "../../../../src/cluster/placement/topology.ts";
import type { DnodeSession } from "../../../../src/link/dnode/dialled-connection.ts";
import type { LinkSession } from "../../../../src/link/link.ts";
import { codec } from "../../codec/codec-under-test.ts";
import { FakeCluster } from "../fake-cluster.ts";

/** `wall`: the node's wall clock, in ms since the epoch. */
function start(wall: () => number = () => 0) {
  const ring = new FakeCluster().node(0);
  const { store, topology } = ring;
  const peers = new Peers(topology, 0);
  const guarded = new GuardedClock(wall, () => 0);
  const clock = new ClockWatch({ clock: guarded, settings: new Settings(), log: SILENT, peers });
  const readiness = new Readiness({
    forwardsReads: () => false,
    ring,
    store,
    peers,
    clock,
    hasTriedAll: () => true,
    hasLeft: () => false,
    hasOldDirectory: () => false,
    formatAwaitsMembers: () => false,
    announce() {},
  });
  readiness.considerPeers();
  return {
    readiness,
    ofC(index: number): void {
      peers.dnode(peers.of(index)!, {} as DnodeSession, 0);
      readiness.considerPeers();
    },
    ours(index: number): void {
      const justOpened = { rttMs: undefined } as LinkSession;
      peers.opened(peers.of(index)!, justOpened, 0);
      readiness.considerPeers();
    },
  };
}

describe("a starting node in a cluster of three", () => {
  it("is ready once it reaches one Ringlet peer, because writes for the third are stored as hints", () => {
    const { readiness, ours } = start();
    expect(readiness.isGathering).toBe(true);
    ours(1);
    expect(readiness.isGathering).toBe(false);
  });

  it("waits for the third node on dnode links, because that node would miss writes", () => {
    const { readiness, ofC } = start();
    ofC(1);
    expect(readiness.refusal).toBeUndefined();
    expect(readiness.isGathering).toBe(true);
    ofC(2);
    expect(readiness.isGathering).toBe(false);
  });

  it("stops waiting for the third node when the startup wait ends", () => {
    const { readiness, ofC } = start();
    ofC(1);
    readiness.stopGathering();
    expect(readiness.isGathering).toBe(false);
  });
});

describe("a member of a cluster whose members start in name order", () => {
  const hosts = [0, 1, 2, 3, 4].map((number) => `ringlet-${number}.peers`);
  const seeds = [...hosts, "other-0.peers"].map((host, i) => `${host}:8101:rack${i}:dc1:0`);

  /** The member of that number, when it has waited for others, and what has it reach one. */
  function member(number: number) {
    const topology = buildTopology({
      datacenter: "dc1",
      rack: `rack${number}`,
      tokens: "0",
      seeds,
      listen: { host: hosts[number]!, port: 8101 },
    });
    const { store } = new FakeCluster().node(0);
    const peers = new Peers(topology, 0);
    const guarded = new GuardedClock(
      () => 0,
      () => 0,
    );
    const clock = new ClockWatch({ clock: guarded, settings: new Settings(), log: SILENT, peers });
    const ring = { topology, sets: buildPlacement(topology, codec.hashKey).sets, isFenced: true };
    const readiness = new Readiness({
      forwardsReads: () => false,
      ring,
      store,
      peers,
      clock,
      hasTriedAll: () => true,
      hasLeft: () => false,
      hasOldDirectory: () => false,
      formatAwaitsMembers: () => false,
      announce() {},
      foundingWaitsFor: () => undefined,
    });
    const reach = (...numbers: number[]) => {
      for (const { member: other } of peers.all) {
        if (!numbers.some((one) => other.address.host === hosts[one])) continue;
        peers.opened(peers.of(other.index)!, { rttMs: undefined } as LinkSession, 0);
      }
      readiness.considerPeers();
    };
    return { readiness, reach };
  }

  it("does not wait for later members once its initial discovery has ended", () => {
    const { readiness } = member(0);
    expect(readiness.awaitsLater).toBe(false);
    readiness.stopGathering();
    expect(readiness.awaitsLater).toBe(true);
  });

  it("waits for the members that start before it", () => {
    const { readiness, reach } = member(2);
    readiness.stopGathering();
    reach(0, 4);
    expect(readiness.awaitsLater).toBe(false);
    reach(1);
    expect(readiness.refusal).toBeUndefined();
    expect(readiness.awaitsLater).toBe(false);
  });

  it("does not wait if the members that start before it cannot form a majority", () => {
    const { readiness, reach } = member(1);
    readiness.stopGathering();
    reach(0);
    expect(readiness.awaitsLater).toBe(true);
    reach(3, 4);
    expect(readiness.awaitsLater).toBe(false);
  });
});

describe("a node whose clock is wrong at startup and corrected before its first link", () => {
  it("refuses to coordinate when that link opens, because no peer has confirmed its clock", () => {
    let wall = 120_000;
    const { readiness, ours } = start(() => wall);
    wall = 0;
    ours(1);
    readiness.publish();
    expect(readiness.refusal).toContain("has jumped, and no other node has confirmed");
  });
});
