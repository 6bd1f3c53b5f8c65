// Tests that no replica of a cache keeps serving a key that a write has missed after an eviction.
import { describe, expect, it } from "vitest";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { places, type SimNode } from "../../../src/sim/cluster.ts";
import { type SimulatedRing, startRing } from "../ring/commands/simulated-ring.ts";
import { wake } from "./awake.ts";

type Policy = SettingValues["maxMemoryPolicy"];

const CONSUME = "if redis.call('get', KEYS[1]) then redis.call('del', KEYS[1]) end";
/** For each key: how it is created, the write that misses it, a read, and the read's right reply. */
const CASES = [
  ["HSET user role admin", "HDEL user role", "HEXISTS user role", 0],
  ["SADD editors ann", "SREM editors ann", "SCARD editors", 0],
  ["ZADD ranks 1 ann", "ZREM ranks ann", "ZCARD ranks", 0],
  ["RPUSH jobs a", "LPOP jobs", "LLEN jobs", 0],
  ["SET code 1234", "GETDEL code", "EXISTS code", 0],
  ["SET session valid", "EXPIRE session 1000", "EXISTS session", 0],
  ["SET name old", "SET name new XX", "EXISTS name", 0],
  ["SET count 100", "INCR count", "STRLEN count", 1],
  ["INCRBY shares 100", "INCR shares", "STRLEN shares", 1],
  ["HSET cart a 1", "HSET cart b 1", "HLEN cart", 1],
  ["JSON.SET doc $ 1", "JSON.DEL doc", "EXISTS doc", 0],
  ["SET token 1", ["EVAL", CONSUME, "1", "token"], "EXISTS token", 0],
] as const;

const words = (command: string | readonly string[]) =>
  typeof command === "string" ? command.split(" ") : command;
const CREATE = CASES.flatMap(([create]) => [words(create), ["EXPIRE", words(create)[1]!, "9999"]]);
const WRITE = CASES.map(([, write]) => words(write));
const READ = CASES.map(([, , read]) => words(read));
const REPLIES = CASES.map(([, , , reply]) => reply);

const storeOf = (node: SimNode) => node.served!.node.store;

function evictAll(node: SimNode): void {
  const store = storeOf(node);
  const { maxMemoryBytes, maxMemoryPolicy } = store;
  store.setMaxMemory(1, maxMemoryPolicy);
  while (store.free());
  store.setMaxMemory(maxMemoryBytes, maxMemoryPolicy);
  expect(store.databases[0]!.volatileSize).toBe(0);
}

/** Runs commands, and lets their writes arrive. */
async function run(
  ring: SimulatedRing,
  node: SimNode,
  ...commands: (string | readonly string[])[]
) {
  const replies = await ring.ask(node, ...commands.map(words));
  await ring.world.advance(600);
  return replies;
}

const cache = (maxMemoryPolicy: Policy) => ({ cache: true, maxMemoryPolicy, maxMemoryBytes: 3e6 });

async function startRegions(writes: "primary" | "nearest", policy: Policy = "allkeys-lru") {
  const ring = await startRing({
    places: places({ enam: 1, weur: 1 }),
    disks: true,
    settings: {
      ...cache(policy),
      hintBytes: 0,
      readConsistency: "dc_one",
      writeConsistency: "dc_one",
    },
  });
  await ring.until(() => ring.nodes.every(({ served }) => !served!.node.ring!.isCatchingUp));
  const [near, far] = ring.nodes;
  for (const node of [near, far]) wake(node, writes);
  return { ring, near, far };
}

describe.for(["primary", "nearest"] as const)("with writes in the %s region", (writes) => {
  it.for(["allkeys-lru", "volatile-ttl"] as const)(
    "a write that misses a key deletes it in other regions under %s",
    async (policy) => {
      const { ring, near, far } = await startRegions(writes, policy);
      await run(ring, near, ...CREATE, "SET unwritten 1 EX 9999");
      evictAll(near);
      await run(ring, near, ...WRITE.slice(0, 1), "STRLEN unwritten", ...WRITE.slice(1));
      expect(await run(ring, far, ...READ, "EXISTS unwritten")).toEqual([...REPLIES, 1]);
      expect(await run(ring, near, ...READ)).toEqual(REPLIES);
    },
  );

  it("a region fetches the rest of an evicted collection that is written again", async () => {
    const { ring, near, far } = await startRegions(writes);
    await run(ring, near, "HSET user role admin");
    evictAll(far);
    await run(ring, near, "HSET user name ann");
    expect(await run(ring, far, "HLEN user")).toEqual([2]);
  });

  it("reads in another region count as accesses", async () => {
    const { ring, near, far } = await startRegions(writes);
    await run(ring, near, "SET hot 1", "JSON.SET doc $ 1", "SET cold 1");
    await ring.world.advance(3000);
    await run(ring, far, "GET hot", "JSON.GET doc");
    const idle = await run(
      ring,
      near,
      ...["hot", "doc", "cold"].map((k) => `OBJECT IDLETIME ${k}`),
    );
    expect(idle.map((seconds) => Number(seconds) > 2)).toEqual([false, false, true]);
  });
});

it("keeps the concurrent writes of another region when a write misses their key", async () => {
  const { ring, near, far } = await startRegions("nearest");
  await run(ring, near, "RPUSH jobs old", "SET count 100");
  evictAll(near);
  const heal = ring.separate(near, far);
  await run(ring, far, "RPUSH jobs new", "INCR count");
  await run(ring, near, "SET other 1");
  await run(ring, near, "LPOP jobs", "INCR count");
  heal();
  await ring.whole();
  await ring.world.advance(2000);
  for (const node of [near, far]) {
    expect(await run(ring, node, "LRANGE jobs 0 -1", "GET count")).toEqual([["new"], "2"]);
  }
});

it("keeps a key without expiry that has not arrived under a volatile policy", async () => {
  const { ring, near, far } = await startRegions("nearest", "volatile-lru");
  const heal = ring.separate(near, far);
  await run(ring, far, "SADD members ann");
  await run(ring, near, "SET other 1");
  storeOf(near).kernel.assumeEvictions();
  await run(ring, near, "SADD members bob");
  heal();
  await ring.whole();
  await ring.world.advance(2000);
  expect(await run(ring, far, "SCARD members")).toEqual([2]);
});

it("a quorum write deletes a key that only the third replica still has", async () => {
  const ring = await startRing({ settings: cache("allkeys-lru") });
  const [executor, second, third] = ring.replicasOf("user") as [SimNode, SimNode, SimNode];
  await run(ring, executor, ...CREATE);
  evictAll(executor);
  evictAll(second);
  ring.network.block(third.host, executor.host);
  await ring.ask(executor, ...WRITE);
  ring.network.unblock(third.host, executor.host);
  await ring.world.advance(600);
  expect(await run(ring, third, ...READ)).toEqual(REPLIES);
});

it("a write deletes a key that was evicted before a restart", async () => {
  const { ring, near, far } = await startRegions("nearest");
  await run(ring, near, ...CREATE);
  evictAll(near);
  await run(ring, near, "SET later 1");
  const heal = ring.separate(near, far);
  near.crash("process");
  near.start();
  await ring.world.advance(10_000);
  await run(ring, near, ...WRITE);
  heal();
  await ring.whole();
  await ring.world.advance(2000);
  expect(await run(ring, far, ...READ)).toEqual(REPLIES);
});

describe("while a region is unreachable", () => {
  const VALUE = "v".repeat(20_000);
  const pages = (prefix: string, count: number) =>
    Array.from({ length: count }, (_, i) => `SET ${prefix}${i} ${VALUE}`);

  async function startFull() {
    const { ring, near, far } = await startRegions("primary", "allkeys-random");
    await run(ring, near, ...pages("old", 200));
    await run(ring, near, ...CREATE);
    const heal = ring.separate(near, far);
    const reconnect = async () => {
      heal();
      await ring.whole();
      await ring.world.advance(2000);
    };
    return { ring, near, far, reconnect };
  }

  it("eviction spares the writes that it lacks", async () => {
    const { ring, near } = await startFull();
    const written = pages("new", 60);
    await run(ring, near, ...written);
    const keys = written.map((line) => words(line)[1]!);
    expect(await run(ring, near, ["EXISTS", ...keys])).toEqual([60]);
  });

  it("the eviction of a write does not leave it with the older value", async () => {
    const { ring, near, far, reconnect } = await startFull();
    await run(ring, near, "SET code new", "DEL session");
    evictAll(near);
    await run(ring, near, "SET later 1");
    await reconnect();
    for (const node of [near, far]) {
      expect(await run(ring, node, "MGET code session later")).toEqual([[null, null, "1"]]);
    }
  });

  it("its evicted keys are not copied back afterwards", async () => {
    const { ring, near, far, reconnect } = await startFull();
    storeOf(far).kernel.assumeEvictions();
    const before = storeOf(far).counter("evicted");
    await run(ring, near, "SET later 1");
    await reconnect();
    expect(await run(ring, far, "GET later")).toEqual(["1"]);
    expect(storeOf(far).counter("evicted") - before).toBeLessThan(10);
  });
});
