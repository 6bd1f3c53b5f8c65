// Simulated caches that fill with tombstones while two members are away in turn.
import { expect, it, vi } from "vitest";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { PeerDriver } from "../../../src/cluster/peers/peer-driver.ts";
import { isError } from "../../../src/sim/client/replies.ts";
import type { SimNode } from "../../../src/sim/cluster.ts";
import { breadth } from "../../breadth.ts";
import { QUORUM, SIX, SimulatedRing, THREE, TWO_DATACENTERS } from "./simulated-ring.ts";

const RECOVERY_MS = 20_000;
const SHAPES = { three: THREE, six: SIX, datacenters: TWO_DATACENTERS };
const SETTINGS = {
  noeviction: {},
  "no hints": { hintBytes: 0 },
  DC_ONE: { readConsistency: "dc_one", writeConsistency: "dc_one" },
  ceiling: { maxMemoryBytes: 0, ceilingBytes: 20 * 2 ** 20 },
  "volatile-lru": { maxMemoryPolicy: "volatile-lru" },
  "volatile-lfu": { maxMemoryPolicy: "volatile-lfu", hintBytes: 0 },
  "volatile-random": { maxMemoryPolicy: "volatile-random", hintBytes: 0 },
  "volatile-ttl": { maxMemoryPolicy: "volatile-ttl" },
} as const;

/** The commands that add, remove and count the item `$`. Items share the collections `#`. */
const DATA = {
  keys: ["SET $ 1", "DEL $", "EXISTS $"],
  counters: ["INCR $", "DEL $", "EXISTS $"],
  "expired keys": ["SET $ 1", "PEXPIRE $ 50", "EXISTS $"],
  "emptied sets": ["SADD $ a", "SREM $ a", "EXISTS $"],
  fields: ["HSET # $ 1", "HDEL # $", "HEXISTS # $"],
  "expired fields": ["HSET # $ 1", "HPEXPIRE # 50 FIELDS 1 $", "HEXISTS # $"],
  members: ["SADD # $", "SREM # $", "SISMEMBER # $"],
} as const;

const FAULTS = ["pause", "cut", "kill", "wipe"] as const;
type Fault = (typeof FAULTS)[number];

const storeOf = ({ served }: SimNode) => served!.node.store;
const healthAt = ({ served }: SimNode) => served!.clusterHealth!();

async function start(settings: Partial<SettingValues>, shape = THREE, disks = false) {
  const all = { cache: true, maxMemoryBytes: 200_000, ...QUORUM, ...settings };
  const ring = await SimulatedRing.start(shape, all, { disks });
  return { ring, client: await ring.connect(ring.nodes[1]!) };
}

async function during(ring: SimulatedRing, fault: Fault, node: SimNode, work: () => Promise<void>) {
  if (fault === "pause") node.process!.pause();
  else if (fault === "cut") ring.partition("block", node);
  else node.crash("process");
  await ring.settle(4000);
  await work();
  if (fault === "pause") node.process!.resume();
  else if (fault === "cut") ring.partition("unblock", node);
  else node.start();
}

type Case = [keyof typeof DATA, keyof typeof SETTINGS, Fault, keyof typeof SHAPES];
const namesIn = <T extends object>(table: T) => Object.keys(table) as (keyof T)[];
const SAMPLE: Case[] = [
  ["keys", "noeviction", "pause", "three"],
  ["keys", "volatile-lfu", "cut", "three"],
  ["members", "ceiling", "cut", "three"],
  ["fields", "no hints", "kill", "three"],
  ["members", "volatile-lru", "cut", "six"],
  ["emptied sets", "volatile-random", "pause", "datacenters"],
];
/**
 * Each kind of data with each setting, while the faults and the shapes rotate. Volatile policies may
 * evict a key with an expiry before it is delivered, so they promise nothing for expired keys.
 */
const PAIRS = namesIn(DATA)
  .flatMap((data, i) =>
    namesIn(SETTINGS).map(
      (settings, j): Case => [data, settings, FAULTS[(i + j) % 4]!, namesIn(SHAPES)[(i + j) % 3]!],
    ),
  )
  .filter(([data, settings]) => data !== "expired keys" || !settings.startsWith("volatile"));

it.each(breadth(SAMPLE, [...SAMPLE, ...PAIRS]))(
  "accepts writes again and revives nothing: %s, %s, %s, %s",
  async (data, settings, fault, shape) => {
    const { ring, client } = await start(SETTINGS[settings], SHAPES[shape], fault === "kill");
    const [add, remove, count] = DATA[data];
    const nameBytes = settings === "ceiling" ? 40_000 : 3000;
    const line = (command: string, item: number) =>
      command.replace("#", `${item % 4}c`).replace("$", `${item}`.padEnd(nameBytes, "x"));
    const live: number[] = [];
    const removed: number[] = [];
    let next = 0;
    async function churn(): Promise<boolean> {
      const isAdded = !isError(await client.run(line(add, ++next)));
      if (isAdded) live.push(next);
      const item = live.length > (isAdded ? 12 : 4) ? live.shift() : undefined;
      if (item && `${await client.run(line(remove, item))}` === "1") removed.push(item);
      return isAdded;
    }
    while (next < 12) await churn();
    for (const index of [2, 0]) {
      await during(
        ring,
        index === 0 && fault === "wipe" ? "cut" : fault,
        ring.nodes[index]!,
        async () => {
          const end = next + (settings === "ceiling" ? 2000 : 200);
          for (let refused = 0; refused < 4 && next < end;) if (!(await churn())) refused++;
        },
      );
      await ring.settle(100);
    }

    const end = ring.world.nowMs + RECOVERY_MS;
    const isHealthy = (node: SimNode) => node.served && healthAt(node).status === "healthy";
    for (let accepted = 0; accepted < 10 || !ring.nodes.every(isHealthy);) {
      expect(ring.world.nowMs, "the cache still refuses writes").toBeLessThan(end);
      accepted = ring.nodes.every(isHealthy) && (await churn()) ? accepted + 1 : 0;
      await ring.settle(accepted === 0 ? 250 : 20);
    }
    await ring.settle(200);
    expect(removed.length).toBeGreaterThan(30);
    for (const node of ring.nodes) {
      const reader = await ring.connect(node);
      await reader.run("RINGLET CONSISTENCY DC_ONE");
      const items = [...removed, ...live];
      reader.send(...items.map((item) => line(count, item)));
      await ring.until(() => reader.replies.length === items.length);
      expect(items.filter((_, i) => reader.replies[i] !== 0)).toEqual(live);
    }
  },
);

it("keeps old undelivered deletions under volatile policies, and names the remedy", async () => {
  const { ring, client } = await start({});
  const store = storeOf(ring.nodes[0]!);
  await ring.cutOff(ring.nodes[2]!);
  for (let i = 0; i < 70; i++) await client.run(`DEL ${`${i}`.padEnd(3000, "x")}`);
  await ring.settle(2000);
  expect(healthAt(ring.nodes[0]!).summary).toContain(
    "out of memory (tombstones outnumber the keys: bring back",
  );
  expect(ring.cluster.log.map(({ message }) => message).join()).toContain(
    "more tombstones than keys",
  );
  store.setNow(store.now + 61_000);
  for (const policy of ["lru", "lfu", "random", "ttl"] as const) {
    store.setMaxMemory(200_000, `volatile-${policy}`);
    store.setNow(store.now + 100);
    expect([store.makeRoom(100), store.kernel.tombstoneCount(0)]).toEqual([false, 70]);
  }
  store.setMaxMemory(200_000, "allkeys-lru");
  expect(store.makeRoom(100)).toBe(true);
});

it.each([
  ["under pressure", { maxMemoryPolicy: "noeviction" }],
  ["by age", { repairSettleMs: 1000, maxStampAheadMs: 250 }],
] as const)(
  "frees tombstones %s after a full replica has applied their removals",
  async (_, settings) => {
    const { ring, client } = await start(settings);
    const full = ring.nodes[2]!;
    const large = "v".repeat(2000);
    await client.run("SET string old", "HSET hash a 1 b 1", "RPUSH list a b", "ZADD zset 1 a 2 b");
    await client.run("XADD stream 1 f v", "XADD stream 2 f v", "SET set old", "SET counter old");
    await ring.settle();
    full.served!.node.settings.set("maxMemoryBytes", 1);
    await client.run(`SET string ${large} PX 2500`, `XADD stream MAXLEN 2 3 f ${large}`);
    await client.run(
      "MULTI",
      "HDEL hash a",
      `HSET hash c ${large}`,
      "LPOP list",
      `RPUSH list ${large}`,
    );
    await client.run("ZREM zset a", `ZADD zset 3 ${large}`, "DEL set", "SADD set a", "SREM set a");
    await client.run("DEL counter", "INCR counter", "PEXPIRE counter 50", "EXEC");
    for (let ms = 0; ms < 6000; ms += 20) {
      await ring.settle(20);
      if (ms % 500 === 0) await client.run("SET other 1");
      if ("repairSettleMs" in settings) continue;
      for (const store of ring.nodes.slice(0, 2).map(storeOf)) store.makeRoom(200_000 - 40);
    }
    const elements = "repairSettleMs" in settings ? 0 : 4;
    expect(ring.nodes[0]!.served!.node.ring!.tombstones).toMatchObject({ keys: 0, elements });
    expect(storeOf(full).databases[0]!.size).toBe(4);
    expect(storeOf(full).counter("usedBytes")).toBeLessThan(
      storeOf(ring.nodes[0]!).counter("usedBytes") - 6000,
    );
    for (const node of ring.nodes) node.served!.node.settings.set("maxMemoryBytes", 0);
    await ring.until(() => healthAt(full).status === "healthy");
    const reader = await ring.connect(full);
    expect(await reader.run("RINGLET CONSISTENCY DC_ONE", "EXISTS string set counter")).toBe(0);
    for (const line of ["HLEN hash", "LLEN list", "ZCARD zset", "XLEN stream"]) {
      expect([line, await reader.run(line)]).toEqual([line, 2]);
    }
  },
);

it("closes a link whose frame does not fit into memory, and catches up", async () => {
  const { ring, client } = await start({ cache: false });
  const feed = vi.spyOn(PeerDriver.prototype, "feed").mockImplementationOnce(() => {
    throw storeOf(ring.nodes[0]!).outOfMemory();
  });
  await ring.until(() => feed.mock.calls.length > 0);
  feed.mockRestore();
  expect(ring.cluster.isWhole).toBe(false);
  await ring.whole();
  expect(await client.run("SET key 1")).toBe("OK");
});

it("frees tombstones although the hints for a full replica do not fit", async () => {
  const { ring, client } = await start({});
  const [first, full] = [ring.nodes[0]!, ring.nodes[2]!];
  await client.run("SET deleted 1");
  await ring.cutOff(full);
  full.served!.node.settings.set("maxMemoryBytes", 1);
  await client.run("SET added 1", "DEL deleted");
  first.served!.node.settings.set("maxMemoryBytes", 1000);
  ring.partition("unblock", full);
  await ring.settle(5000);
  storeOf(first).makeRoom(960);
  expect(storeOf(first).kernel.tombstoneCount(0)).toBe(0);
  for (const { served } of ring.nodes) served!.node.settings.set("maxMemoryBytes", 0);
  await ring.until(() => healthAt(full).status === "healthy");
  const reader = await ring.connect(full);
  expect(await reader.run("RINGLET CONSISTENCY DC_ONE", "MGET added deleted")).toEqual(["1", null]);
});

it("does not retain a tombstone for a WATCH that an earlier node ran in the same kernel", async () => {
  const { ring, client } = await start({});
  const node = ring.nodes[0]!;
  const { pointer, length } = storeOf(node).place(new TextEncoder().encode("key"));
  storeOf(node).kernel.holdTombstone(pointer, length);
  node.crash("process");
  node.start();
  await ring.whole();
  await client.run("SET key 1", "DEL key");
  node.served!.node.settings.set("maxMemoryBytes", 1000);
  await ring.settle(5000);
  storeOf(node).makeRoom(960);
  expect(storeOf(node).kernel.tombstoneCount(0)).toBe(0);
});
