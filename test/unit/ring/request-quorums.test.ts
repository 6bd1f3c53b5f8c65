// Compares the health and the readiness of simulated members with the replies that their clients get.
import { expect, it } from "vitest";
import type { StatsSource } from "../../../src/doors/admin-http/page.ts";
import {
  reportOrderedReadiness,
  reportReadiness,
  reportRingReadiness,
} from "../../../src/doors/admin-http/readiness.ts";
import { places, type SimNode } from "../../../src/sim/cluster.ts";
import { breadth } from "../../breadth.ts";
import { strictRing } from "../cluster/membership/strict-ring.ts";
import { QUORUM, SIX, SimulatedRing, THREE } from "./simulated-ring.ts";

type Three = [SimNode, SimNode, SimNode];
const KEYS = [..."abcdefgh"];

async function probe({ served }: SimNode, report = reportReadiness): Promise<number> {
  const { health, node, dispatcher } = served!;
  const source = { health, settings: node.settings, state: dispatcher.state };
  return (await report(source as StatsSource)).status;
}

/** Returns for which keys reads and writes succeed at a node, and what the node reports. */
async function observe(ring: SimulatedRing, node: SimNode) {
  const served = async (command: string) => {
    const clients = [];
    for (const key of KEYS) {
      clients.push(await ring.connect(node));
      clients.at(-1)!.send(`${command} ${key}`);
    }
    let count = 0;
    for (const client of clients) if (typeof (await client.read()) === "number") count++;
    return count === 0 ? "none" : count === KEYS.length ? "all" : "some";
  };
  const [reads, writes] = [await served("STRLEN"), await served("INCR")];
  const { status, summary, availability } = node.served!.clusterHealth!();
  return { reads, writes, status, summary, spare: availability.members, ready: await probe(node) };
}

const OUTAGE = { reads: "none", writes: "none", status: "unavailable", spare: -1, ready: 503 };

/** Stops one member, and restarts another without its data. */
async function loseTwo(ring: SimulatedRing, emptied: SimNode, down: SimNode): Promise<void> {
  expect(await observe(ring, ring.nodes[0]!)).toMatchObject({ writes: "all", ready: 200 });
  down.crash("process");
  emptied.empty();
  emptied.start();
  await ring.settle(6000);
}

it("does not count a fenced member, and lets the absent member start in order", async () => {
  const ring = await SimulatedRing.start(THREE, QUORUM, { disks: true });
  const [intact, emptied, down] = ring.nodes as Three;
  await loseTwo(ring, emptied, down);
  for (const node of [intact, emptied]) {
    const summary = expect.stringMatching(/is down, .* is fenced .*, and no key has a quorum/);
    expect(await observe(ring, node)).toMatchObject({ ...OUTAGE, summary });
    expect(await probe(node, reportRingReadiness)).toBe(503);
    expect(await probe(node, reportOrderedReadiness)).toBe(200);
  }
  down.start();
  await ring.until(() => intact.served!.clusterHealth!().status === "healthy");
  expect(await observe(ring, intact)).toMatchObject({ writes: "all", spare: 1, ready: 200 });
});

it("stays available at DC_ONE, without claiming a quorum", async () => {
  const ring = await SimulatedRing.start(THREE, {}, { disks: true });
  const [intact, emptied, down] = ring.nodes as Three;
  await loseTwo(ring, emptied, down);
  const summary = expect.not.stringContaining("has a quorum");
  expect(await observe(ring, intact)).toMatchObject({
    reads: "all",
    writes: "all",
    status: "degraded",
    summary,
    ready: 200,
  });
});

it("stays ready while another range has a quorum", async () => {
  const ring = await SimulatedRing.start(SIX, QUORUM, { disks: true });
  await loseTwo(ring, ring.nodes[2]!, ring.nodes[4]!);
  const summary = expect.stringMatching(/50\S* % of the keys have no quorum/);
  for (const node of ring.nodes.slice(0, 2)) {
    expect(await observe(ring, node)).toMatchObject({
      ...OUTAGE,
      reads: "some",
      writes: "some",
      summary,
      ready: 200,
    });
  }
});

it("counts other datacenters if the consistency level does", async () => {
  const ring = await SimulatedRing.start(places({ a: 1, b: 1 }), QUORUM);
  const [near, far] = ring.nodes as Three;
  const { settings } = near.served!.node;
  far.crash("process");
  await ring.settle(500);
  expect(await observe(ring, near)).toMatchObject({ writes: "all", status: "degraded" });
  settings.set("writeConsistency", "dc_each_safe_quorum");
  expect(await observe(ring, near)).toMatchObject({ ...OUTAGE, reads: "all", ready: 200 });
  settings.set("readConsistency", "dc_each_safe_quorum");
  expect(await observe(ring, near)).toMatchObject(OUTAGE);
  expect(await probe(near, reportOrderedReadiness)).toBe(200);
});

it("says so if too few replicas can store writes, and stays ready for deletions", async () => {
  const ring = await SimulatedRing.start(THREE, QUORUM);
  const [intact, full, down] = ring.nodes as Three;
  down.crash("process");
  full.served!.node.settings.set("maxMemoryBytes", 1);
  await ring.settle(2000);
  const summary = expect.stringMatching(
    /^Degraded: .*too few replicas can store writes to any key/,
  );
  expect(await observe(ring, intact)).toMatchObject({
    reads: "all",
    writes: "none",
    summary,
    spare: -1,
    ready: 200,
  });
});

it("does not count a sole replica that runs no commands because of its clock", async () => {
  const oneRack = THREE.map((place, i) => ({ ...place, rack: "r", tokens: `${i * 1.4e9}` }));
  const ring = await SimulatedRing.start(oneRack, { ...QUORUM, maxStampAheadMs: 2000 });
  const [first, , last] = ring.nodes as Three;
  last.driftClock(1.1);
  await ring.until(() => last.served!.ring!.refusal !== undefined);
  await ring.settle(1000);
  const summary = expect.stringMatching(/^Unavailable: .* has a wrong clock/);
  expect(await observe(ring, first)).toMatchObject({ writes: "some", summary });
});

it("does not count a sole replica whose clock has jumped ahead", async () => {
  const oneRack = THREE.map((place, i) => ({ ...place, rack: "r", tokens: `${i * 1.4e9}` }));
  const ring = await SimulatedRing.start(oneRack, QUORUM);
  const [first, , last] = ring.nodes as Three;
  last.process!.clock.jump(ring.world.nowMs, 30_000);
  await ring.settle(3000);
  const summary = expect.stringMatching(/^Unavailable: .* has a wrong clock/);
  expect(await observe(ring, first)).toMatchObject({ writes: "some", summary });
});

it.each([30_000, -30_000])(
  "members announce a stop although a clock has jumped by %i ms",
  async (ms) => {
    const ring = await SimulatedRing.start(THREE, QUORUM);
    const [first, , last] = ring.nodes as Three;
    last.process!.clock.jump(ring.world.nowMs, ms);
    await ring.settle(1000);
    const rings = [first, last].map(({ served }) => served!.node.ring!);
    for (const { members } of rings) members.say("leaving");
    await ring.settle(2000);
    for (const { members } of rings) {
      expect(rings.map(({ topology }) => members.of(topology.self).life)).toEqual([
        "leaving",
        "leaving",
      ]);
    }
  },
);

it.each(breadth([false], [false, true]))(
  "does not count a voter without its log (shards: %s)",
  async (strictShards) => {
    const ring = await strictRing(THREE, { strictShards });
    const [intact, emptied, down] = ring.nodes as Three;
    await loseTwo(ring, emptied, down);
    for (const node of [intact, emptied]) {
      expect(await observe(ring, node)).toMatchObject(OUTAGE);
      expect(await probe(node, reportOrderedReadiness)).toBe(200);
    }
  },
);
