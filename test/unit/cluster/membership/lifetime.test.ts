// A cluster that outlives its members: it grows, shrinks, and reuses addresses and indexes.
import { describe, expect, it } from "vitest";
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import { MAX_GONE, type TopologyDocument } from "../../../../src/cluster/membership/document.ts";
import { nextStep } from "../../../../src/cluster/membership/edits.ts";
import { foundingTopology } from "../../../../src/cluster/membership/founding.ts";
import { indexFor, RESTING_VERSIONS } from "../../../../src/cluster/membership/indexes.ts";
import { planned, withMember } from "../../../../src/cluster/membership/plans.ts";
import { readPeerList } from "../../../../src/cluster/placement/peer-list.ts";
import { MAX_MEMBERS } from "../../../../src/cluster/placement/topology.ts";
import { encodeWrite } from "../../../../src/link/frame.ts";
import { PEER_PORT, type SimNode } from "../../../../src/sim/cluster.ts";
import { applyFrame } from "../../../../src/store/replication/apply.ts";
import { QUORUM, SimulatedRing, THREE } from "../../ring/simulated-ring.ts";
import { begin, dismiss, outcomeOf, placeOf, replace, ringOf } from "./changing-ring.ts";
import { expectBoundedAfter } from "./replacements.ts";

const WITH_DISKS = { disks: true, areChanging: true };
const at = (host: string) => ({ host, port: PEER_PORT });

function founded(replicas?: number): TopologyDocument {
  const listen = at("10.0.0.1");
  const options = { listen, tokens: [], peers: [listen.host], ...(replicas && { replicas }) };
  return foundingTopology(options, readPeerList(options), listen).document;
}

describe("racks", () => {
  it.each([
    [3, "rack1,rack2,rack3,rack1"],
    [undefined, "rack1,rack1,rack1,rack1"],
  ])("places the members that join a single founder with replicas %s", (replicas, racks) => {
    let document = founded(replicas);
    for (const n of [2, 3, 4]) {
      document = withMember(document, { address: at(`10.0.0.${n}`) }, { id: `${n}`, since: 0 });
      while (document.change !== undefined) document = nextStep(document);
    }
    expect(document.members.map(({ rack }) => rack).join()).toBe(racks);
  });

  it.each(["auto", "postpone"] as const)(
    "keeps a write that the last of three racks had missed, with format-upgrade %s",
    async (formatUpgrade) => {
      const settings = { ...QUORUM, repairIntervalMs: 0, formatUpgrade };
      const ring = await SimulatedRing.start(THREE, settings);
      const [last, ...holders] = ring.nodes;
      await ring.settle(10_000);
      // The write is older than anything that a member copies after it has lost a link.
      const stamp = BigInt(Math.floor(last!.process!.now()) - 600_000) << 16n;
      const [key, value] = [fromLatin1("key"), fromLatin1("value")];
      const write = encodeWrite({ database: 0, flags: 0, stamp, expiry: 0n, node: 1, key, value });
      for (const { served } of holders) applyFrame(served!.node.store, write);
      for (const node of holders) {
        const accepts = { copies: [`dc1/${node.place.rack}`] };
        await begin(ring, { adds: [], removes: [placeOf(node)], accepts });
        await dismiss(ring, node);
      }
      expect(await (await ring.connect(last!)).run("GET key")).toBe("value");
    },
  );

  it("moves a spare member into the rack of a leaving member while clients write", async () => {
    const ring = await SimulatedRing.start(THREE, QUORUM, WITH_DISKS);
    const [first, leaving] = ring.nodes as [SimNode, SimNode];
    const client = await ring.connect(first);
    const keys = [..."abcdefghijkl"];
    for (const key of keys) await client.run(`SET old-${key} 1`);
    const spare = ring.cluster.join({ ...first.place, host: "10.1.0.1" });
    await ring.whole();
    await begin(ring, { adds: [], removes: [placeOf(leaving)], refillsRack: true });
    for (let round = 1; ring.cluster.document!.change!.step !== "settling"; round++) {
      for (const key of keys) expect(await client.run(`INCR ${key}`)).toBe(round);
      await ring.settle(20);
    }
    await dismiss(ring, leaving);
    spare.start();
    await ring.whole();
    expect(ring.cluster.document!.members.map(({ rack }) => rack).join()).toBe("rack1,rack3,rack2");
    for (const { served } of ring.nodes) expect(served!.node.store.databases[0]!.size).toBe(24);
  });
});

describe("identity", () => {
  it("gives a member's identity only to the same instance", async () => {
    const ring = await SimulatedRing.start(THREE, QUORUM);
    const [first, dead] = ring.nodes as [SimNode, SimNode];
    await (await ring.connect(first)).run("SET key value");
    const [address, instead] = [at(dead.host), placeOf(dead)];
    ring.cluster.letGo(dead);
    await ring.settle();
    const join = (instance?: string) =>
      outcomeOf(ring, ringOf(first).keeper.memberRequests.join({ address, instance }));
    expect((await join()).self).toBe(1);
    await expect(join("new")).rejects.toMatchObject({ code: "RING_REFUSED_FOR_NOW" });

    await begin(ring, { adds: [{ address, instance: "new", instead }], removes: [] });
    await expect(join("other")).rejects.toThrow("still the address of another instance");
    const heir = ring.cluster.join({ ...dead.place, instance: "new" });
    await ring.whole();
    expect(ringOf(heir).topology.self.index).toBe(3);
    expect(heir.served!.node.store.databases[0]!.size).toBe(1);
  });

  it("notifies a member that was removed long ago, and whose index is in use again", async () => {
    const ring = await SimulatedRing.start(THREE, QUORUM, WITH_DISKS);
    const stale = await replace(ring, ring.nodes[2]!, "10.1.0.1");
    const { index } = ringOf(stale).topology.self;
    let heir = await replace(ring, stale, "10.1.0.2", true);
    for (let n = 3; n < 20 && ringOf(heir).topology.self.index !== index; n++) {
      heir = await replace(ring, heir, `10.1.0.${n}`);
    }
    expect(ringOf(heir).topology.self.index).toBe(index);
    // Later departures displace all of these members from `gone`, and from gossip.
    const gone = Array.from({ length: MAX_GONE }, (_, n) => ({
      id: `${n}`,
      place: "",
      version: 1,
    }));
    const { keeper, members } = ringOf(heir);
    await outcomeOf(ring, keeper.decide({ ...keeper.document, version: keeper.version + 1, gone }));
    await ring.whole();
    expect(members.membership.table.size).toBe(3);
    stale.hasLeft = false;
    stale.start();
    await ring.until(() => stale.served?.node.ring?.keeper.isOut === true);
    expect(ringOf(stale).refusal).toContain("it has left the cluster");
    expect(ring.cluster.isWhole).toBe(true);
    stale.end();
  });
});

describe("indexes", () => {
  const free = [{ index: 2, datacenter: "dc1", version: 1 }];
  const document = { ...founded(), next: 5, free, version: 1 + RESTING_VERSIONS };

  it("reuses an index only after a rest, in its datacenter, and in the newest format", () => {
    expect(indexFor(document, "dc1", true)).toBe(2);
    expect(indexFor({ ...document, version: RESTING_VERSIONS }, "dc1", true)).toBe(5);
    expect(indexFor(document, "dc2", true)).toBe(5);
    expect(indexFor(document, "dc1", false)).toBe(5);
  });

  it("admits members to a cluster that used up its indexes in an earlier release", () => {
    const gone = [{ id: "a", place: `dc1/rack1/member${MAX_MEMBERS - 1}`, version: 1 }];
    const exhausted = { ...founded(), next: MAX_MEMBERS, gone };
    expect(() => indexFor(exhausted, "dc1", false)).toThrow("upgrade all members");
    expect(indexFor(exhausted, "dc1", true)).toBe(MAX_MEMBERS - 2);
  });

  it("plans 2,000 replacements with a bounded document, and never repeats a place or an id", () => {
    let current = founded();
    const names = new Set<string>();
    for (let n = 1; n <= 2000; n++) {
      const instead = current.members[0]!.index;
      const comes = [{ address: at(`host${n}`), instead }];
      current = planned(
        current,
        { comes, goes: [instead], mayReassign: true },
        { id: `${n}`, since: 0 },
      );
      while (current.change !== undefined) current = nextStep(current);
      names.add(current.members[0]!.place).add(current.members[0]!.id);
    }
    expect(names.size).toBe(4000);
    expect(current.next).toBe(10);
    expect(JSON.stringify(current).length).toBeLessThan(8000);
  });

  it("keeps the metadata and a counter bounded over 20 replacements", async () => {
    await expectBoundedAfter(20);
  });
});
