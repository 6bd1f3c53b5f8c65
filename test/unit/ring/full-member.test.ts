// The health of simulated rings in which members cannot store, compared with the keys that they have.
import { expect, it, onTestFinished, vi } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import { Voter } from "../../../src/cluster/membership/ballots.ts";
import type { SimNode } from "../../../src/sim/cluster.ts";
import { SimDisk } from "../../../src/sim/disk.ts";
import { groupOf, SLOW_RAFT, strictRing } from "../cluster/membership/strict-ring.ts";
import { QUORUM, SIX, SimulatedRing, THREE, TWO_DATACENTERS } from "./simulated-ring.ts";

const healthAt = ({ served }: SimNode) => served!.clusterHealth!();
const keysAt = ({ served }: SimNode) => served!.node.store.databases[0]!.size;
const limit = ({ served }: SimNode, bytes: number) =>
  served!.node.settings.set("maxMemoryBytes", bytes);

const reasonAt = async ({ served }: SimNode) => served!.health!.whyNotReady();

/** Periodic repair is off, so that only the catch-up can bring the refused writes. */
async function start(shape = THREE, settings = {}) {
  const all = { ...QUORUM, repairIntervalMs: 0, ...settings };
  const ring = await SimulatedRing.start(shape, all, { disks: true });
  await ring.settle(3000);
  const [first, last] = [ring.nodes[0]!, ring.nodes.at(-1)!];
  const client = await ring.connect(first);
  async function fill(count = 60, bytes = 20_000) {
    for (let key = 0; key < count; key++) await client.run(`SET ${key} ${"x".repeat(bytes)}`);
    await ring.settle(3000);
  }
  const twin = ring.nodes[shape === SIX ? 1 : 0]!;
  async function expectKeysOnceHealthy() {
    await ring.until(() => last.served !== undefined && healthAt(last).status === "healthy");
    expect(keysAt(last)).toBe(keysAt(twin));
    await ring.until(() => healthAt(first).status === "healthy");
  }
  return { ring, first, last, twin, client, fill, expectKeysOnceHealthy };
}

it.each([
  ["three members", THREE, {}, 60, 20_000],
  ["DC_ONE", THREE, { readConsistency: "dc_one", writeConsistency: "dc_one" }, 60, 20_000],
  ["six members", SIX, {}, 60, 20_000],
  ["two datacenters", TWO_DATACENTERS, {}, 60, 20_000],
  ["values that exceed the free memory", THREE, {}, 4, 200_000],
])(
  "counts a full member only when it has all keys: %s",
  async (_, shape, settings, count, bytes) => {
    const { ring, last, twin, fill, expectKeysOnceHealthy } = await start(shape, settings);
    limit(last, 350_000);
    await fill(count, bytes);
    expect(keysAt(last)).toBeLessThan(keysAt(twin));
    for (const node of ring.nodes) {
      const { summary, availability } = healthAt(node);
      expect(summary).toMatch(new RegExp(`^Degraded: ${last.host}:\\d+ is out of memory`));
      expect(availability.members).toBe("readConsistency" in settings ? 1 : 0);
      expect(await reasonAt(node)).toBeUndefined();
      const reader = await ring.connect(node);
      expect(await reader.run("DBSIZE")).toBe(count);
      expect(await reader.run("KEYS *")).toHaveLength(count);
    }
    const warnings = ring.cluster.log.filter(({ message }) => message.includes("out of memory"));
    expect(warnings).toMatchObject([{ level: "warn" }]);
    limit(last, 0);
    expect(healthAt(last).status).toBe("catching-up");
    await expectKeysOnceHealthy();
  },
);

const ONE = { readConsistency: "dc_one", writeConsistency: "dc_one" };

it.each([
  ["the first of three is full", THREE, 0],
  ["the last of three is full", THREE, 2],
  ["one of six is full", SIX, 5],
])("reads at DC_ONE from complete replicas: %s", async (_, shape, index) => {
  const { ring, fill } = await start(shape, ONE);
  limit(ring.nodes[index]!, 200_000);
  await fill();
  for (const node of ring.nodes) {
    const reader = await ring.connect(node);
    for (let key = 50; key < 60; key++) {
      expect(await reader.run(`GET ${key}`)).toHaveLength(20_000);
      expect(await reader.run(`EXISTS ${key} ${key - 1}`)).toBe(2);
      expect(await reader.run(`GETRANGE ${key} 0 0`)).toBe("x");
      expect(await reader.run(`GETEX ${key}`)).toHaveLength(20_000);
    }
    expect(await reader.run("RINGLET INCOMPLETE")).toBeNull();
  }
});

it("reads from a full member while the others are down, and reports when it last did", async () => {
  const { ring, last, fill } = await start(THREE, ONE);
  limit(last, 350_000);
  await fill();
  const others = ring.nodes.slice(0, 2);
  const reader = await ring.connect(last);
  for (const node of others) node.crash("process");
  expect(await reader.run("STRLEN 0")).toBe(20_000);
  expect(await reader.run("RINGLET INCOMPLETE")).toBe(0);
  for (const node of others) node.start();
  await ring.settle(10_000);
  expect(await reader.run("STRLEN 59")).toBe(20_000);
  expect(await reader.run("RINGLET INCOMPLETE")).toBeGreaterThan(1000);
});

it("reads and deletes while all members are full", async () => {
  const { ring, fill } = await start(THREE, ONE);
  for (const node of ring.nodes) limit(node, 350_000);
  await fill();
  for (const { served } of ring.nodes) served!.node.ring!.missedWrites.refusals.note();
  for (const node of ring.nodes) limit(node, 200_000);
  await ring.settle(1000);
  for (const [key, node] of ring.nodes.entries()) {
    const client = await ring.connect(node);
    expect(await client.run("RINGLET INCOMPLETE")).toBe(0);
    expect(await client.run(`STRLEN ${key}`)).toBe(20_000);
    expect(await client.run(`DEL ${key}`)).toBe(1);
  }
});

it.each([1, 3])(
  "takes a strict voter without a directory out, unless all are: %i",
  async (lost) => {
    const lend = vi.spyOn(SimDisk.prototype, "lend");
    onTestFinished(() => lend.mockRestore());
    const { ring, client } = await start(THREE, { strictDatabases: "all" });
    expect(await client.run("SET key 1")).toBe("OK");
    for (const { disk } of ring.nodes.slice(-lost)) {
      const lent = lend.mock.results[lend.mock.contexts.indexOf(disk)]!.value;
      Object.assign(lent, { isLost: true, checkLost: () => true });
    }
    await ring.settle(8000);
    expect(await client.run("GET key")).toBe("1");
    ring.nodes[1]!.crash("process");
    await ring.settle(8000);
    expect(await client.run("SET key 2")).not.toBe("OK");
  },
);

it("replaces the full leader of a shard, so that forwarded writes succeed", async () => {
  const ring = await strictRing(SIX, { strictShards: true, ...SLOW_RAFT });
  await ring.settle(5000);
  const full = ring.nodes.find((node) => groupOf(node).leads)!;
  limit(full, 2);
  await ring.settle(5000);
  for (const node of ring.nodes.filter((one) => one !== full)) {
    const client = await ring.connect(node);
    expect([await client.run("SET a 1"), await client.run("SET b 1")]).toEqual(["OK", "OK"]);
  }
  expect(groupOf(full).leads).toBe(false);
  limit(full, 0);
  await ring.until(() => groupOf(full).leads);
});

it("copies the refused writes after a restart with more memory", async () => {
  const { ring, last, client, fill, expectKeysOnceHealthy } = await start();
  limit(last, 350_000);
  await fill();
  await ring.settle(30_000);
  await client.run("DEL other", "SET recent 1");
  await ring.settle(3000);
  last.crash("process");
  last.start();
  await expectKeysOnceHealthy();
});

it("pauses between copies that do not fit", async () => {
  const { ring, first, last, fill, expectKeysOnceHealthy } = await start();
  limit(last, 350_000);
  await fill();
  last.served!.node.ring!.missedWrites.lose("a test");
  await ring.settle(10_000);
  const before = first.served!.ring!.servedPages;
  await ring.settle(10_000);
  expect(first.served!.ring!.servedPages - before).toBeLessThan(20);
  limit(last, 0);
  await expectKeysOnceHealthy();
});

it.each([
  ["allkeys-lru", "healthy"],
  ["volatile-lru", "degraded"],
])("judges a full cache with %s, whose keys do not expire", async (maxMemoryPolicy, status) => {
  const { first, last, fill } = await start(THREE, { cache: true, maxMemoryPolicy });
  limit(last, 350_000);
  await fill();
  expect(keysAt(last)).toBeLessThan(20);
  expect(healthAt(first).status).toBe(status);
});

it("is not ready with a full disk only while the others can store", async () => {
  const { ring, first, last, fill, expectKeysOnceHealthy } = await start();
  last.disk!.maxBytes = last.disk!.usedBytes;
  await fill(10);
  expect(keysAt(last)).toBeLessThan(10);
  expect(await reasonAt(last)).toMatch(/^disk: MISCONF/);
  first.disk!.maxBytes = first.disk!.usedBytes;
  await fill(2);
  expect([await reasonAt(first), await reasonAt(last)]).toEqual([undefined, undefined]);
  for (const { disk } of ring.nodes) disk!.maxBytes = Number.POSITIVE_INFINITY;
  await expectKeysOnceHealthy();
});

it("keeps running if the disk fails while a member stores its first votes", async () => {
  const recover = vi
    .spyOn(Voter.prototype, "recover")
    .mockRejectedValue(new RingletError("DISK_FULL", "the disk is full"));
  onTestFinished(() => recover.mockRestore());
  const { ring, first } = await start();
  const recovered = first.served!.node.ring!.keeper.decisions.recover();
  await ring.settle(1000);
  expect(await recovered).toBe(false);
  recover.mockRestore();
  await ring.until(() => healthAt(first).status === "healthy");
});
