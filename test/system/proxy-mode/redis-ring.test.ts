// Tests a ring of three racks in which each node has a real redis-server backend.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Redis } from "ioredis";
import { expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { places } from "../helpers/cluster-harness.ts";
import { becomeEqual, clientOf, startRingInProcess } from "./redis-ring.ts";

const run = promisify(execFile);

it("replicates writes of every type to all three backends", async (context) => {
  const { members, servers } = await startRingInProcess(context, "dc_safe_quorum");
  const [one, two, three] = members.map((member) => clientOf(member)) as [Redis, Redis, Redis];
  expect(await one.set("string", "a")).toBe("OK");
  expect(await two.append("string", "b")).toBe(2);
  expect(await three.get("string")).toBe("ab");
  expect(await one.getset("string", "c")).toBe("ab");
  expect(await one.set("string", "no", "NX")).toBeNull();
  expect(await two.mset("m1", "1", "m2", "2")).toBe("OK");
  expect(await three.mget("m1", "nothing", "m2")).toEqual(["1", null, "2"]);
  expect(await one.incr("counter")).toBe(1);
  expect(await two.incrby("counter", "9007199254740993")).toBe(9007199254740994);
  expect(await three.call("SETEX", "short", "1000", "x")).toBe("OK");
  expect(await one.ttl("short")).toBeGreaterThan(900);
  expect(await two.persist("short")).toBe(1);
  expect(await three.ttl("short")).toBe(-1);
  expect(await one.expire("short", 500)).toBe(1);
  expect(await two.setnx("short", "y")).toBe(0);
  expect(await two.exists("short", "m1", "nothing")).toBe(2);
  expect(await three.del("m1", "nothing")).toBe(1);
  expect(await one.get("m1")).toBeNull();
  expect(await one.rpush("list", "a", "b")).toBe(2);
  expect(await two.lpop("list")).toBe("a");
  expect(await three.lrange("list", 0, -1)).toEqual(["b"]);
  expect(await one.hset("hash", "field", "1", "other", "2")).toBe(2);
  expect(await two.hincrby("hash", "field", 4)).toBe(5);
  expect(await three.hgetall("hash")).toEqual({ field: "5", other: "2" });
  expect(await one.sadd("set", "a", "b", "c")).toBe(3);
  expect(await two.spop("set")).toMatch(/[abc]/);
  expect(await three.scard("set")).toBe(2);
  expect(await one.zadd("sorted", 1, "a", "2.5", "b")).toBe(2);
  expect(await two.zincrby("sorted", 3, "a")).toBe("4");
  expect(await three.zrange("sorted", "0", "-1", "WITHSCORES")).toEqual(["b", "2.5", "a", "4"]);
  expect(await one.xadd("stream", "1-1", "field", "value")).toBe("1-1");
  expect(await two.xlen("stream")).toBe(1);
  expect(await two.lpop("list")).toBe("b");
  await expect(three.lpush("string", "x")).rejects.toThrow(/^WRONGTYPE/);
  const deep = "redis.call('SET', KEYS[1], 1) local t = 1 for i = 1, 41 do t = {t} end return t";
  await expect(one.eval(deep, 1, "deep")).rejects.toThrow(/^BAD_REPLY the command was run/);
  const contents = await becomeEqual(servers);
  expect(contents["stamp of deep"]).toMatch(/^v /);
  expect(contents["stamp of m1"]).toMatch(/^t /);
  expect(contents["stamp of list"]).toMatch(/^t /);
  expect(contents["stamp of string"]).toMatch(/^v /);
  expect(contents).not.toHaveProperty("list");
});

it("scans each key once at a quorum, and misses none that one backend lacks", async (context) => {
  const { members, servers } = await startRingInProcess(context, "dc_quorum");
  const client = clientOf(members[0]!);
  const keys = Array.from({ length: 30 }, (_, i) => `key:${i}`).sort();
  await Promise.all(keys.map((key) => client.set(key, "v")));
  await client.sadd("set", "member");
  await becomeEqual(servers);
  const scan = async (options: object) =>
    (await client.scanStream({ count: 7, ...options }).toArray()).flat().sort();
  expect(await scan({})).toEqual([...keys, "set"]);
  expect(await scan({ type: "set" })).toEqual(["set"]);
  await clientOf(servers[0]!).flushall();
  expect([...new Set(await scan({}))]).toEqual([...keys, "set"]);
});

it("refuses unsupported commands without any effect", async (context) => {
  const { ring, servers } = await startRingInProcess(context, "dc_quorum");
  const replies = await ring.send(
    0,
    ["SET", "key", "1"],
    ["MULTI"],
    ["DBSIZE"],
    ["EXEC"],
    ["WAITAOF", "1", "1", "1"],
    ["SELECT", "3"],
    ["SELECT", "0"],
    ["MIGRATE", "127.0.0.1", servers[1]!.port, "key", "0", "1"],
    ["EVAL", "return redis.call('set', 'key', '3')", "0"],
    ["MONITOR"],
    ["SWAPDB", "0", "1"],
    ["GET"],
    ["RINGLET", "DIGEST"],
    ["PING"],
    ["GET", "key"],
    ["DYNO_CONFIG:CONN_CONSISTENCY", "DC_ONE"],
    ["BF.ADD", "filter", "a"],
  );
  expect(replies[0]).toBe("+OK\r\n");
  expect(replies[1]).toBe("+OK\r\n");
  expect(replies[2]).toMatch(/^-ERR 'dbsize' cannot be part of a transaction in a ring/);
  expect(replies[3]).toMatch(/^-EXECABORT/);
  expect(replies[4]).toMatch(/^-ERR 'waitaof' was not run, .* WAIT returns how many/);
  expect(replies[5]).toMatch(/^-ERR DB index is out of range/);
  expect(replies[6]).toBe("+OK\r\n");
  expect(replies[7]).toMatch(/^-ERR 'MIGRATE' was not run, .* Read keys with DUMP/);
  expect(replies[8]).toMatch(/^-ERR 'eval' names no key: nothing was done/);
  expect(replies[9]).toMatch(/^-ERR 'monitor' was not run, .* Send it to the servers/);
  expect(replies[10]).toMatch(/^-ERR 'SWAPDB' was not run, because a ring has only database 0/);
  expect(replies[11]).toMatch(/^-ERR wrong number of arguments for 'get'/);
  expect(replies[12]).toMatch(/^-ERR the backend stores the data in proxy mode/);
  expect(replies[13]).toBe("+PONG\r\n");
  expect(replies[14]).toBe("$1\r\n1\r\n");
  expect(replies[15]).toBe("+OK\r\n");
  expect(replies[16]).toMatch(/^-ERR 'BF.ADD' was not run, .* cannot merge Bloom filters/);
  await becomeEqual(servers);
  expect(await clientOf(servers[0]!).get("key")).toBe("1");
});

it("runs a transaction atomically on one backend, and replicates the result to all backends", async (context) => {
  const { members, servers } = await startRingInProcess(context, "dc_quorum");
  const [one, two] = members.map((member) => clientOf(member)) as [Redis, Redis];
  await one.set("{a}count", "1");
  const replies = await one
    .multi()
    .incr("{a}count")
    .rpush("{a}list", "x", "y")
    .hincrby("{a}count", "field", 1)
    .get("{a}count")
    .exec();
  expect(replies?.map(([error, reply]) => error?.message.slice(0, 9) ?? reply)).toEqual([
    ...[2, 2, "WRONGTYPE", "2"],
  ]);
  expect(await two.lrange("{a}list", 0, -1)).toEqual(["x", "y"]);
  const contents = await becomeEqual(servers);
  expect(contents["stamp of {a}count"]?.split(" ").slice(0, 3)).toEqual(
    contents["stamp of {a}list"]?.split(" ").slice(0, 3),
  );

  await one.watch("{a}count", "{a}missing");
  await two.incr("{a}count");
  expect(await one.multi().set("{a}count", "lost").exec()).toBeNull();
  expect(await two.get("{a}count")).toBe("3");
  await one.watch("{a}count", "{a}missing");
  expect(await one.multi().set("{a}count", "10").exec()).toEqual([[null, "OK"]]);
  expect(await two.get("{a}count")).toBe("10");
  expect(await one.multi().exec()).toEqual([]);
  await one.watch("{a}missing");
  await two.set("{a}missing", "here");
  await two.del("{a}missing");
  expect(await one.multi().set("{a}count", "lost").exec()).toBeNull();
  await one.watch("{a}count");
  await one.set("{a}count", "11");
  await one.unwatch();
  expect(await one.multi().incr("{a}count").exec()).toEqual([[null, 12]]);
});

it("runs a client's pipelined commands in order, whichever backend runs them", async (context) => {
  const { members, servers } = await startRingInProcess(context, "dc_one");
  const [one] = members.map((member) => clientOf(member));
  for (const member of members) {
    const client = clientOf(member);
    for (const length of [3, 40_000]) {
      const keys = Array.from(
        { length: breadth(15, 50) },
        (_, i) => `${member.port}:${length}:${i}`,
      );
      const pipeline = client.pipeline();
      for (const key of keys) {
        pipeline.set(key, "7".repeat(length)).append(key, "x").set(`last:${key}`, "1");
        pipeline.append(`last:${key}`, "2").set(`last:${key}`, "3");
      }
      const replies = (await pipeline.exec())!.map(([, reply]) => reply);
      expect(replies).toEqual(keys.flatMap(() => ["OK", length + 1, "OK", 2, "OK"]));
      await becomeEqual(servers);
      const last = await one!.mget(keys.map((key) => `last:${key}`));
      expect(last).toEqual(keys.map(() => "3"));
    }
  }
});

it("serves redis-cli and redis-benchmark", async (context) => {
  const { members, servers } = await startRingInProcess(context, "dc_quorum");
  const port = String(members[1]!.port);
  const cli = await run("redis-cli", ["-p", port, "set", "from", "cli"]);
  expect(cli.stdout).toBe("OK\n");
  const flags = [
    "-p",
    port,
    "-t",
    "set,get,incr,lpush,hset",
    "-n",
    "200",
    "-c",
    "5",
    "-P",
    "4",
    "-q",
  ];
  const { stdout, stderr } = await run("redis-benchmark", flags);
  expect(stdout).toContain("HSET");
  expect(stderr).not.toContain("Error");
  await becomeEqual(servers);
});

it("closes the subscribers of a member whose backend is frozen, and no others", async (context) => {
  const { members, servers } = await startRingInProcess(context, "dc_quorum", places(3), {
    requestTimeoutMs: 1500,
  });
  const [deaf, other, publisher] = members.map((member) => clientOf(member)) as [
    Redis,
    Redis,
    Redis,
  ];
  const closed: Redis[] = [];
  for (const client of [deaf, other]) {
    await client.subscribe("news");
    client.on("close", () => closed.push(client));
  }
  await servers[0]!.pause();
  await expect.poll(() => publisher.publish("news", "text").then(() => closed.length)).not.toBe(0);
  expect(closed).not.toContain(other);
});
