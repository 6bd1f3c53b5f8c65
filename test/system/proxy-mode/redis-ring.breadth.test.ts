// Tests blocking commands, transactions, scripts and other commands in a ring with Redis backends.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Redis } from "ioredis";
import { expect, it } from "vitest";
import { places, startCluster } from "../helpers/cluster-harness.ts";
import { freePort } from "../helpers/other-servers.ts";
import { RestartableServer, temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { becomeEqual, clientOf, startRing } from "./redis-ring.ts";

it("serves blocked clients when data arrives through any node", async (context) => {
  const { members } = await startRing(context, "DC_QUORUM");
  const [one, two, three] = members.map((member) => clientOf(member)) as [Redis, Redis, Redis];
  const writer = clientOf(members[0]!);
  await writer.xadd("stream", "1-1", "a", "old");
  const popped = one.blpop("first", "second", 0);
  const scored = two.bzpopmin("scores", 0);
  const read = three.xread("BLOCK", 0, "STREAMS", "stream", "$");
  await writer.rpush("second", "x");
  await writer.zadd("scores", 2, "two", 1, "one");
  expect(await popped).toEqual(["second", "x"]);
  expect(await scored).toEqual(["scores", "one", "1"]);
  // It gets what comes after it, and it may come late itself.
  for (let i = 2; ; i++) {
    await writer.xadd("stream", `${i}-1`, "a", "new");
    const came = await Promise.race([read, new Promise((resolve) => setTimeout(resolve, 200))]);
    if (came === undefined) continue;
    expect(came).toEqual([
      ["stream", expect.arrayContaining([[expect.any(String), ["a", "new"]]])],
    ]);
    break;
  }
  expect(await one.brpop("first", 0.01)).toBeNull();
  expect(await one.blmove("first", "second", "LEFT", "RIGHT", 0.01)).toBeNull();
  expect(await one.llen("second")).toBe(0);
});

it("loses no increment when clients of all members use WATCH and EXEC", async (context) => {
  const { members, servers } = await startRing(context, "DC_QUORUM");
  let won = 0;
  const raise = async (member: (typeof members)[number]): Promise<void> => {
    const client = clientOf(member);
    for (let i = 0; i < 20; i++) {
      await client.watch("sum");
      const sum = Number((await client.get("sum")) ?? 0);
      if (
        (await client
          .multi()
          .set("sum", String(sum + 1))
          .exec()) !== null
      )
        won++;
    }
  };
  await Promise.all(members.map(raise));
  expect(won).toBeGreaterThan(0);
  expect(await clientOf(members[0]!).get("sum")).toBe(String(won));
  await becomeEqual(servers);
});

it("runs scripts and STORE commands once, and replicates the result to all backends", async (context) => {
  const { members, servers } = await startRing(context, "DC_QUORUM");
  const [one, two, three] = members.map((member) => clientOf(member)) as [Redis, Redis, Redis];
  // Each server would count to another number.
  const script = "return redis.call('SET', KEYS[1], redis.call('TIME')[2] .. ARGV[1])";
  expect(await one.eval(script, 1, "scripted", "x")).toBe("OK");
  expect(await two.get("scripted")).toMatch(/^\d+x$/);
  const hash = (await two.call("SCRIPT", "LOAD", "return redis.call('INCR', KEYS[1])")) as string;
  for (const [i, client] of [one, two, three].entries()) {
    expect(await client.call("SCRIPT", "EXISTS", hash)).toEqual([1]);
    expect(await client.evalsha(hash, 1, "counted")).toBe(i + 1);
  }
  await one.zadd("z1", 1, "a", 2, "b");
  await two.zadd("z2", 3, "b");
  expect(await three.zunionstore("zu", 2, "z1", "z2")).toBe(2);
  expect(await one.zinterstore("zi", 2, "z1", "z2")).toBe(1);
  expect(await two.zrange("zi", "0", "-1", "WITHSCORES")).toEqual(["b", "5"]);
  await one.rpush("list", 3, 1, 2);
  expect(await two.sort("list")).toEqual(["1", "2", "3"]);
  expect(await three.sort("list", "DESC", "STORE", "sorted")).toBe(3);
  expect(await one.lrange("sorted", 0, -1)).toEqual(["3", "2", "1"]);
  await two.geoadd("geo", 13.361389, 38.115556, "Palermo");
  expect(await three.georadius("geo", 15, 37, 200, "km")).toEqual(["Palermo"]);
  expect(await one.georadius("geo", 15, 37, 200, "km", "STORE", "near")).toBe(1);
  await two.xadd("stream", "1-1", "f", "v");
  expect(await three.xgroup("CREATE", "stream", "group", "0")).toBe("OK");
  expect(await one.xreadgroup("GROUP", "group", "me", "STREAMS", "stream", ">")).toHaveLength(1);
  expect(await two.xread("STREAMS", "stream", "0")).toHaveLength(1);
  expect(await two.xread("BLOCK", 0, "STREAMS", "stream", "0")).toHaveLength(1);
  expect(await three.object("ENCODING", "counted")).toBe("int");
  expect(await one.copy("counted", "copied")).toBe(1);
  await expect(one.copy("counted", "copied", "DB", 3)).rejects.toThrow(/^ERR 'COPY' was not run/i);
  const contents = await becomeEqual(servers);
  for (const key of ["scripted", "counted", "zu", "zi", "sorted", "near", "stream"]) {
    expect(contents[`stamp of ${key}`]).toMatch(/^v /);
  }
});

it("lists the keys of all owners, each once", async (context) => {
  const { members } = await startRing(context, "DC_QUORUM", places(2, 2));
  const [one, two] = members.map((member) => clientOf(member)) as [Redis, Redis];
  const keys = Array.from({ length: 60 }, (_, i) => `key:${i}`);
  await Promise.all(keys.map((key) => one.set(key, "v")));
  await two.sadd("set", "member");
  const all = [...keys, "set"].sort();
  expect((await one.keys("*")).sort()).toEqual(all);
  expect((await two.keys("key:1?")).sort()).toEqual(keys.filter((key) => /^key:1.$/.test(key)));
  expect(await two.dbsize()).toBe(all.length);
  expect(all).toContain(await one.randomkey());
  const scanned: string[] = [];
  let cursor = "0";
  do {
    const [next, found] = await two.scan(cursor, "COUNT", 7);
    scanned.push(...found);
    cursor = next;
  } while (cursor !== "0");
  expect(scanned.sort()).toEqual(all);
  expect((await one.call("SCAN", "0", "COUNT", "1000", "TYPE", "set")) as unknown[]).toHaveLength(
    2,
  );
  await expect(one.eval("return 1", 2, "key:1", "key:2")).rejects.toThrow(
    /^ERR Dynomite: Keys in the script cannot span multiple nodes/,
  );
});

it("stamps and replicates a direct write to a backend when a read finds it", async (context) => {
  const { members, servers } = await startRing(context, "DC_QUORUM");
  const [one, two] = members.map((member) => clientOf(member)) as [Redis, Redis];
  await one.set("key", "through the ring");
  await becomeEqual(servers);
  await clientOf(servers[2]!).set("key", "past the ring");
  await clientOf(servers[1]!).set("new", "past the ring");
  // Each node answers for its own server, and asks at least one other: the first that finds it
  // tells all.
  await until(
    async () => {
      await Promise.all(members.map((member) => clientOf(member).mget("key", "new")));
      const held = await Promise.all(servers.map((server) => clientOf(server).mget("key", "new")));
      return held.flat().every((value) => value === "past the ring");
    },
    () => "what was written past the ring did not spread",
  );
  await becomeEqual(servers);
  // An eviction, or a deletion past the ring, is none of the ring's.
  await clientOf(servers[0]!).del("key");
  expect(await one.get("key")).toBe("past the ring");
  await two.set("key", "again");
  expect(await one.get("key")).toBe("again");
  await becomeEqual(servers);
});

it("converges when clients of all nodes write the same keys", async (context) => {
  const { members, servers } = await startRing(context, "DC_QUORUM");
  const clients = members.map((member) => clientOf(member));
  const works = clients.flatMap((client, c) =>
    Array.from({ length: 4 }, async (_, w) => {
      for (let i = 0; i < 40; i++) {
        const key = `key${(i * 7 + w) % 5}`;
        await client.set(key, `${c}:${w}:${i}`);
        if (i % 5 === 0) await client.del(key);
        await client.incr("sum");
      }
    }),
  );
  await Promise.all(works);
  const contents = await becomeEqual(servers);
  expect(contents).toHaveProperty("sum");
  // One executor counts.
  expect(await clients[1]!.get("sum")).toBe(String(3 * 4 * 40));
});

it("refills a backend that restarted empty, and serves no reads from it until then", async (context) => {
  const { members, servers } = await startRing(context, "DC_ONE");
  const [one] = members.map((member) => clientOf(member)) as [Redis];
  for (let i = 0; i < 300; i++) await one.set(`key${i}`, "x".repeat(i * 20));
  await one.del("key7");
  await one.rpush("list", "a", "b");
  const before = await becomeEqual(servers);
  await servers[0]!.kill();
  await servers[0]!.run();
  // At DC_ONE a node answers from its own server, if that has everything.
  for (const i of [1, 150, 299]) {
    expect(await clientOf(members[0]!).get(`key${i}`)).toBe("x".repeat(i * 20));
  }
  expect(await becomeEqual(servers)).toEqual(before);
});

it("catches up after an outage of a node whose backend kept its data", async (context) => {
  const { members, servers } = await startRing(context, "DC_QUORUM");
  const one = clientOf(members[0]!);
  await one.set("before", "1");
  await becomeEqual(servers);
  await members[2]!.kill();
  await one.set("before", "2");
  await one.set("meanwhile", "3");
  await members[2]!.start();
  await members[2]!.ready();
  const contents = await becomeEqual(servers);
  expect(contents).toHaveProperty("meanwhile");
});

it("replicates writes, including large values, to the backends of another datacenter", async (context) => {
  const two = [...places(2, 1, "dc1"), ...places(2, 1, "dc2")];
  const { members, servers } = await startRing(context, "DC_QUORUM", two);
  const here = clientOf(members[0]!);
  const long = Buffer.alloc(1_000_000, "0123456789abcdef");
  await here.set("key", "value");
  await here.set("long", long);
  await here.rpush("list", "a", "b");
  await here.del("key");
  await becomeEqual(servers);
  expect(await clientOf(members[3]!).getBuffer("long")).toEqual(long);
  expect(await clientOf(members[2]!).lpop("list")).toBe("a");
  await becomeEqual(servers);
});

it("refuses a member with a different data_store", async (context) => {
  const server = await RestartableServer.redis(context, { port: await freePort() });
  const path = join(temporaryFolder(), "node.yml");
  writeFileSync(path, `dyn_o_mite:\n  data_store: 0\n  servers:\n  - ${server.entry}\n`);
  const flagsOf = (index: number) => (index === 0 ? ["--conf-file", path] : []);
  const cluster = await startCluster({ places: places(2), flagsOf });
  await cluster.members[0]!.logs(/it keeps its data in another way \(data_store\)/);
});

it("scans keys and elements through any member for clients that store cursors as numbers", async (context) => {
  const { members } = await startRing(context, "DC_ONE");
  const clients = members.map((member) => clientOf(member));
  const names = Array.from({ length: 3000 }, (_, i) => `name:${i}`);
  await clients[0]!.mset(names.flatMap((name) => [name, "v"]));
  await clients[0]!.sadd("set", ...names);
  await clients[0]!.hset("hash", ...names.flatMap((name) => [name, "v"]));
  await clients[0]!.zadd("sorted", ...names.flatMap((name) => [1, name]));
  const isThere = (client: Redis) => client.scard("set").then((count) => count === names.length);
  await until(async () => (await Promise.all(clients.map(isThere))).every(Boolean));
  const walk = async (...command: string[]) => {
    const told = new Set<string>();
    let cursor = 0;
    for (let step = 0; step < 3000; step++) {
      const reply = await clients[step % 3]!.call(...withCursor(command, cursor), "COUNT", "100");
      const [next, items] = reply as [string, string[]];
      for (const item of items) told.add(item);
      cursor = Number(next);
      expect(String(cursor)).toBe(next);
      if (cursor === 0) return names.every((name) => told.has(name));
    }
    return "it does not end";
  };
  expect(await walk("SCAN")).toBe(true);
  expect(await walk("SSCAN", "set")).toBe(true);
  expect(await walk("HSCAN", "hash")).toBe(true);
  expect(await walk("ZSCAN", "sorted")).toBe(true);
});

const withCursor = ([name = "", ...key]: readonly string[], cursor: number) =>
  [name, ...key, String(cursor)] as [string, ...string[]];

it("splits commands by owner, and forwards commands to the owners of their keys", async (context) => {
  const { members, servers } = await startRing(context, "DC_QUORUM", places(1, 2));
  const [one, two] = members.map((member) => clientOf(member)) as [Redis, Redis];
  const keys = Array.from({ length: 20 }, (_, i) => `key${i}`);
  expect(await one.mset(keys.flatMap((key, i) => [key, String(i)]))).toBe("OK");
  expect(await two.mget(keys)).toEqual(keys.map((_, i) => String(i)));
  for (const key of keys) {
    expect(await two.incr(key)).toBe(Number(await one.get(key)));
    expect(await one.append(key, "0")).toBeGreaterThan(1);
  }
  const sizes = await Promise.all(servers.map((server) => clientOf(server).dbsize()));
  expect(Math.min(...sizes)).toBeGreaterThan(0);
  expect(sizes[0]! + sizes[1]!).toBe(keys.length);
  expect(await two.del(keys.slice(2))).toBe(keys.length - 2);
});

it("refuses a backend that evicts keys, with the reason", async (context) => {
  const server = await RestartableServer.redis(
    context,
    { port: await freePort() },
    ...["--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru"],
  );
  const path = join(temporaryFolder(), "node.yml");
  const text = `dyn_o_mite:\n  data_store: 0\n  servers:\n  - ${server.entry}\n`;
  writeFileSync(path, text);
  const cluster = await startCluster({ places: places(2), flags: ["--conf-file", path] });
  await cluster.members[0]!.logs(/it evicts keys \(maxmemory-policy allkeys-lru\)/);
});
