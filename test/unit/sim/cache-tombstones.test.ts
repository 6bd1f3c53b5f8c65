// Tests in a simulated network that a cache frees dead data before live keys, but only if no replica
// needs it, and that it repairs evicted keys in few requests.
import { expect, it, onTestFinished, vi } from "vitest";
import { REQUEST_KIND } from "../../../src/cluster/ring-api.ts";
import { askNode } from "../../../src/sim/audit.ts";
import { isError, type Reply } from "../../../src/sim/client/replies.ts";
import { places, SimCluster } from "../../../src/sim/cluster.ts";
import { CALM_PATH, Network } from "../../../src/sim/network.ts";
import { World } from "../../../src/sim/world.ts";
import { platformUnderTest } from "./platform.ts";
import { settle } from "./settle.ts";

const platform = platformUnderTest();
const WAIT_MS = 30_000;
const QUORUMS = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;
const LRU = { maxMemoryBytes: 2 ** 19, maxMemoryPolicy: "allkeys-lru" };
const REFUSING = { maxMemoryBytes: 2 ** 19 };
const VALUE = "v".repeat(1000);
const names = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, i) => `${prefix}:${i}`);
const HOT = names("hot", 125);

async function start(settings: object, layout: Record<string, number> = { dc1: 3 }) {
  const world = new World({ seed: "cache", settle });
  const network = new Network(world, { path: () => CALM_PATH });
  const facts = { places: places(layout), settings: { cache: true, ...QUORUMS, ...settings } };
  const cluster = new SimCluster(world, network, platform, facts);
  onTestFinished(() => {
    cluster.end();
    expect(world.failures).toEqual([]);
  });
  cluster.startAll();
  expect(await world.until(() => cluster.isWhole, WAIT_MS)).toBe(true);
  await world.advance(2000);
  const transport = network.transport(world.process("asker"), "10.8.0.1");
  const nodes = cluster.nodes.map(({ served }) => served!.node);
  return {
    world,
    nodes,
    tombstones: () => nodes.map(({ ring }) => ring!.tombstones.keys),
    async ask(commands: string[][], index = 0) {
      let replies: Reply[] | undefined;
      askNode(transport, cluster.nodes[index]!.target, commands, commands.length).then((all) => {
        replies = all;
      });
      await world.until(() => replies !== undefined, WAIT_MS);
      return replies!;
    },
    link(action: "block" | "unblock", one: number, other: number) {
      network[action](cluster.nodes[one]!.host, cluster.nodes[other]!.host);
      network[action](cluster.nodes[other]!.host, cluster.nodes[one]!.host);
    },
  };
}

const CHURN = {
  "expired keys": (name: string) => [`SET ${name} 1 PX 50`],
  "deleted keys": (name: string) => [`SET ${name} 1`, `DEL ${name}`],
  "expired counters": (name: string) => [`INCR ${name}`, `PEXPIRE ${name} 50`],
  "emptied sets": (name: string) => [`SADD ${name} a`, `EXPIRE ${name} 99`, `SREM ${name} a`],
  "removed elements": (name: string) => [`SADD set kept ${name}`, `SREM set ${name}`],
};

/** Leaves about 600 KB of tombstones beside the hot keys, and checks that nothing else is lost. */
async function churn(ring: Awaited<ReturnType<typeof start>>, kind: keyof typeof CHURN) {
  const { world, nodes, ask } = ring;
  await ask(HOT.map((key) => ["SET", key, VALUE]));
  for (const round of names("k".repeat(kind === "removed elements" ? 300 : 1000), 20)) {
    const lines = names(round, kind === "removed elements" ? 100 : 30).flatMap(CHURN[kind]);
    const replies = await ask(lines.map((line) => line.split(" ")));
    expect(replies.filter(isError)).toEqual([]);
    await world.advance(100);
  }
  expect(nodes.map(({ store }) => store.counter("evicted"))).toEqual(nodes.map(() => 0));
  expect(
    await ask([
      ["EXISTS", ...HOT],
      ["SETRANGE", "last", "0", VALUE],
    ]),
  ).toEqual([HOT.length, 1000]);
}

it.each([
  ["expired keys", LRU, { dc1: 3 }],
  ["expired keys", REFUSING, { dc1: 3 }],
  ["expired keys", REFUSING, { dc1: 1 }],
  ["deleted keys", LRU, { dc1: 2, dc2: 2 }],
  ["expired counters", LRU, { dc1: 3 }],
  ["emptied sets", LRU, { dc1: 3 }],
  ["removed elements", LRU, { dc1: 3 }],
] as const)("%s make way for live keys with %j in %j", async (kind, settings, layout) => {
  await churn(await start(settings, layout), kind);
});

it("expired keys do not empty a cache while a replica is away", async () => {
  const ring = await start(LRU);
  for (const other of [0, 1]) ring.link("block", 2, other);
  await ring.world.advance(10_000);
  await churn(ring, "expired keys");
});

it("a cache that tombstones have filled during an outage accepts writes again", async () => {
  const { world, nodes, ask, link } = await start(REFUSING);
  for (const other of [0, 1]) link("block", 2, other);
  await world.advance(10_000);
  await ask(HOT.map((key) => ["SET", key, VALUE]));
  await ask(names(VALUE, 500).map((key) => ["SET", key, "1", "PX", "50"]));
  await world.advance(2000);
  const hasMemory = () => nodes.every(({ store }) => store.makeRoom(250_000));
  expect(hasMemory()).toBe(false);
  for (const other of [0, 1]) link("unblock", 2, other);
  expect(await world.until(hasMemory, WAIT_MS)).toBe(true);
  expect(nodes.map(({ store }) => store.databases[0]!.size)).toEqual(nodes.map(() => HOT.length));
});

it("a cache without a limit frees dead keys, and then sends no requests", async () => {
  const { world, nodes, ask, tombstones } = await start({
    repairSettleMs: 2000,
    maxStampAheadMs: 500,
  });
  await ask([
    ["SET", "a", "1", "PX", "50"],
    ["HSET", "b", "f", "1"],
    ["DEL", "b"],
  ]);
  await world.advance(500);
  expect(tombstones()).toEqual([2, 2, 2]);
  const request = vi.spyOn(nodes[0]!.ring!, "request");
  await world.advance(6000);
  expect(tombstones()).toEqual([0, 0, 0]);
  expect(request.mock.calls.map(([, kind]) => kind)).toContain(REQUEST_KIND.deliveries);
  request.mockClear();
  await world.advance(3000);
  expect(request.mock.calls.map(([, kind]) => kind)).not.toContain(REQUEST_KIND.deliveries);
});

it("all replicas retain a deletion while its writer cannot reach one of them", async () => {
  const { world, ask, link, tombstones } = await start({ ...LRU, writeConsistency: "dc_one" });
  const keys = names("deleted", 20);
  const fill = async (prefix: string) => {
    await world.advance(8000);
    await ask(
      names(prefix, 750).map((key) => ["SET", key, VALUE]),
      1,
    );
    await world.advance(500);
  };
  await ask(keys.map((key) => ["SET", key, "old"]));
  await world.advance(500);
  link("block", 0, 2);
  await ask([["DEL", ...keys]]);
  await fill("during");
  expect(tombstones().slice(0, 2)).toEqual([20, 20]);
  link("unblock", 0, 2);
  await fill("after");
  expect(tombstones()).toEqual([0, 0, 0]);
  expect(await ask([["EXISTS", ...keys]], 2)).toEqual([0]);
});

it.each([0, 1, 2])("keys start afresh after only member %i has freed them", async (index) => {
  const { world, nodes, ask, tombstones } = await start(REFUSING);
  const run = (lines: string, at = 0) =>
    ask(
      lines.split(", ").map((line) => line.split(" ")),
      at,
    );
  await run("INCRBY a 5, PEXPIRE a 50, INCRBY b 5, DEL b, SADD c x, PEXPIRE c 50");
  await run("SADD d x, EXPIRE d 99, SREM d x");
  await world.advance(1000);
  nodes[index]!.store.makeRoom(REFUSING.maxMemoryBytes - 40);
  expect(tombstones()).toEqual([4, 4, 4].with(index, 1));
  expect(await run("INCR a, INCR b, SADD c y, SADD d y")).toEqual([1, 1, 1, 1]);
  for (const at of [0, 1, 2]) {
    expect(await run("INCR a, INCR b, SCARD c, SCARD d", at)).toEqual([at + 2, at + 2, 1, 1]);
    expect(await run("TTL a, TTL c, TTL d", at)).toEqual([-1, -1, -1]);
  }
});

it("a read of many keys that replicas have evicted takes few requests", async () => {
  const { world, nodes, ask } = await start({ ...LRU, maxMemoryBytes: 0 });
  const keys = names("key", 600);
  await ask(keys.map((key, i) => (i % 2 ? ["SET", key, VALUE] : ["HSET", key, "f", VALUE])));
  nodes[0]!.settings.setAll({ maxMemoryBytes: 100_000 });
  await world.advance(1000);
  nodes[0]!.settings.setAll({ maxMemoryBytes: 0 });
  expect(nodes[0]!.store.databases[0]!.size).toBeLessThan(100);
  const spies = nodes.map(({ ring }) => vi.spyOn(ring!, "request"));
  expect(await ask([["EXISTS", ...keys]])).toEqual([600]);
  await world.advance(500);
  expect(nodes[0]!.store.databases[0]!.size).toBe(600);
  expect(spies.flatMap(({ mock }) => mock.calls).length).toBeLessThan(50);
});

it("estimates when the tombstones for an absent member will fill the memory", async () => {
  const { world, nodes, ask, link } = await start({ ...REFUSING, cache: false });
  const { ring, store } = nodes[0]!;
  const remove = async () => {
    await ask(names(`${VALUE}${world.nowMs}`, 25).map((key) => ["SET", key, "1", "PX", "50"]));
    await world.advance(1000);
  };
  for (let i = 0; i < 3; i++) await remove();
  expect(ring!.tombstones.fullInMs).toBeUndefined();
  for (const other of [0, 1]) link("block", 2, other);
  await world.until(() => ring!.tombstones.waitingFor.length > 0, WAIT_MS);
  for (let i = 0; i < 6; i++) await remove();
  const fullAt = world.nowMs + ring!.tombstones.fullInMs!;
  while (store.makeRoom(2000)) await remove();
  expect(Math.abs(world.nowMs - fullAt)).toBeLessThan(2500);
});
