// Tests how many bytes cross the links between datacenters while members catch up.
import { describe, expect, it } from "vitest";
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { type NodePlace, places, type SimNode } from "../../../../src/sim/cluster.ts";
import { linkAllDatacenters } from "../../../../src/sim/faults/degrade.ts";
import { twoInEachRack } from "../../../../src/sim/plan.ts";
import { startSearchRing } from "../search/searching-ring.ts";
import { QUORUM, TWO_DATACENTERS } from "../simulated-ring.ts";

const KEYS = 400;
const VALUE = "x".repeat(10_000);
const DATA_BYTES = KEYS * VALUE.length;
const DELAY_MS = 60;
/** Longer than the link timeout, and than the interval between repairs. */
const LONG_MS = 12_000;

const ringOf = ({ served }: SimNode) => served!.node.ring!;
const keysOf = (nodes: readonly SimNode[]) =>
  nodes.reduce((sum, { served }) => sum + served!.node.store.databases[0]!.size, 0);

async function start(shape: readonly NodePlace[], settings: Partial<SettingValues> = {}) {
  const ring = await startSearchRing(shape, { ...QUORUM, ...settings });
  const near = ring.nodes.filter(({ place }) => place.datacenter === "dc1");
  const far = ring.nodes.filter((node) => !near.includes(node));
  const pairs = near.flatMap((one) => far.map((other) => [one.host, other.host] as const));
  for (const [one, other] of pairs) {
    ring.network.delay(one, other, DELAY_MS);
    ring.network.delay(other, one, DELAY_MS);
  }
  const links = linkAllDatacenters(ring.cluster);
  const sentBytes = () => links.reduce((sum, { bytes }) => sum + bytes, 0);
  // The members measure the new delay.
  await ring.settle(LONG_MS);
  return {
    ring,
    near,
    far,
    async cut() {
      for (const open of pairs.flatMap((pair) => ring.network.between(...pair))) open.cut("reset");
      await ring.settle(DELAY_MS + 10);
      ring.partition("block", ...near);
      await ring.settle(1000);
    },
    heal: () => ring.partition("unblock", ...near),
    async write(node: SimNode, command = (n: number) => `SET k${n} ${VALUE}`) {
      const client = await ring.connect(node);
      await client.run(...Array.from({ length: KEYS }, (_, n) => command(n)));
    },
    /** Waits until all members have caught up, and returns the traffic as a multiple of the data. */
    async crossings() {
      const before = sentBytes();
      await ring.settle(LONG_MS);
      await ring.whole();
      return (sentBytes() - before) / DATA_BYTES;
    },
  };
}

describe("after a cut, missed writes cross the link about once", () => {
  it.each([
    ["with hints", TWO_DATACENTERS, {}],
    ["without hints", TWO_DATACENTERS, { hintBytes: 0 }],
    ["without hints and periodic repair", TWO_DATACENTERS, { hintBytes: 0, repairIntervalMs: 0 }],
    ["if hints have overflowed", TWO_DATACENTERS, { hintBytesPerMember: 2 ** 21 }],
    ["if hints are slow", TWO_DATACENTERS, { hintBytesPerSecond: 200_000 }],
    ["with two members per rack", twoInEachRack(places({ dc1: 2, dc2: 2 })), { hintBytes: 0 }],
    ["for each of two other datacenters", places({ dc1: 2, dc2: 2, dc3: 2 }), { hintBytes: 0 }],
  ])("%s", async (_, shape, settings) => {
    const { near, far, cut, heal, write, crossings } = await start(shape, settings);
    const others = far.length / near.length;
    await cut();
    await write(near[0]!);
    heal();
    expect((await crossings()) / others).toSatisfy((times) => times >= 1 && times < 1.3);
    expect(keysOf(far)).toBe(others * keysOf(near));
  });

  it.each([2000, LONG_MS])("if the connections only stall for %i ms", async (ms) => {
    const { ring, near, far, heal, write, crossings } = await start(TWO_DATACENTERS);
    ring.partition("block", ...near);
    await write(near[0]!);
    await ring.settle(ms);
    heal();
    expect(await crossings()).toBeLessThan(1.3);
    expect(keysOf(far)).toBe(3 * KEYS);
  });

  it.each(["near", "far"] as const)("if the %s side has overwritten keys", async (side) => {
    const cluster = await start(TWO_DATACENTERS, { hintBytes: 0 });
    const writer = cluster[side][0]!;
    await cluster.write(writer);
    await cluster.ring.settle(5000);
    await cluster.cut();
    await cluster.write(writer, (n) => `SET k${n} y${VALUE}`);
    cluster.heal();
    expect(await cluster.crossings()).toSatisfy((times) => times >= 1 && times < 1.3);
  });

  it("if they are the elements of one large collection", async () => {
    const { ring, near, far, cut, heal, write, crossings } = await start(TWO_DATACENTERS, {
      hintBytes: 0,
    });
    await cut();
    await write(near[0]!, (n) => `HSET hash f${n} ${VALUE}`);
    heal();
    expect(await crossings()).toBeLessThan(1.3);
    expect(await (await ring.connect(far[2]!)).run("HLEN hash")).toBe(KEYS);
  });
});

it("loses nothing if the receiver of hints dies before it has passed them on", async () => {
  const { ring, near, far, cut, heal, write } = await start(TWO_DATACENTERS, {
    repairIntervalMs: 0,
  });
  await cut();
  await write(near[0]!);
  await ring.settle(2 * LONG_MS);
  const hintsFor = (node: SimNode) =>
    near.some((sender) => ringOf(sender).hints.waiting(ringOf(node).topology.self.index).hints > 0);
  const receiver = far.find(hintsFor)!;
  const survivors = far.filter((node) => node !== receiver);
  heal();
  await ring.until(() => keysOf([receiver]) > 0);
  for (const { host } of survivors) ring.network.block(receiver.host, host);
  await ring.until(() => !hintsFor(receiver));
  receiver.crash("power");
  expect(keysOf(survivors)).toBeLessThan(2 * KEYS);
  await ring.until(() => keysOf(survivors) === 2 * KEYS);
});

it.each([
  ["a wiped member copies from its own datacenter", 1, 0.1],
  ["a wiped datacenter fetches its data once", 3, 1.3],
])("%s", async (_, wiped, limit) => {
  const { ring, near, far, write, crossings } = await start(TWO_DATACENTERS);
  await write(near[0]!);
  await ring.until(() => keysOf(far) === 3 * KEYS);
  for (const node of far.slice(0, wiped)) node.crash("process");
  await ring.settle(1000);
  for (const node of far.slice(0, wiped)) node.start();
  expect(await crossings()).toBeLessThan(limit);
  expect(keysOf(far)).toBe(3 * KEYS);
});

it("answers searches without waiting for the writes of another datacenter", async () => {
  const { ring, near, far, cut, heal, write } = await start(TWO_DATACENTERS);
  const client = await ring.connect(far[1]!);
  await client.run("FT.CREATE index PREFIX 1 doc: SCHEMA t TEXT", "HSET doc:1 t text");
  await cut();
  await write(near[0]!);
  heal();
  for (let i = 0; i < 100; i++) {
    expect(far.filter((node) => ringOf(node).missedWrites.hurry())).toHaveLength(0);
    expect(await client.run("FT.SEARCH index * NOCONTENT")).toEqual([1, "doc:1"]);
    await ring.settle(100);
  }
  expect(keysOf(far)).toBe(3 * (KEYS + 1));
});
