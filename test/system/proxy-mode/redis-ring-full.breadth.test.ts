// Tests a ring whose redis-server backends are at maxmemory. As in Redis, only writes that free
// memory succeed.
import type { Redis } from "ioredis";
import { expect, it } from "vitest";
import { until } from "../helpers/until.ts";
import { becomeEqual, clientOf, type RedisRing, startRing } from "./redis-ring.ts";

const FULL = /^OOM command not allowed/;

async function limit({ servers }: RedisRing, bytes: number): Promise<void> {
  for (const server of servers) await clientOf(server).config("SET", "maxmemory", bytes);
}

it("full backends allow removals of any type through any node, and refuse new data", async (context) => {
  const ring = await startRing(context, "DC_QUORUM");
  const [one, two, three] = ring.members.map((member) => clientOf(member)) as [Redis, Redis, Redis];
  await one.mset("a", "1", "b", "2", "c", "3", "d", "4", "name", "x", "kept", "1");
  await one.rpush("list", "a", "b", "c", "d", "e", "f");
  await one.hset("hash", { a: "1", b: "2" });
  await one.sadd("set", "a", "b", "c");
  await one.zadd("scores", 1, "a", 2, "b", 3, "c");
  await one.xadd("stream", "1-1", "a", "1");
  await becomeEqual(ring.servers);
  await limit(ring, 1000);
  for (const client of [one, two, three]) {
    await expect(client.set("new", "1")).rejects.toThrow(FULL);
    await expect(client.incr("a")).rejects.toThrow(FULL);
    await expect(client.mset("a", "5", "new", "1")).rejects.toThrow(FULL);
    await expect(client.hset("hash", "c", "3")).rejects.toThrow(FULL);
    expect(await client.get("a")).toBe("1");
  }
  // Moving data needs no additional memory.
  expect(await two.smove("set", "other", "a")).toBe(1);
  expect(await one.rename("name", "renamed")).toBe("OK");
  expect(await one.del("a", "nothing")).toBe(1);
  expect(await two.unlink("b")).toBe(1);
  expect(await three.getdel("c")).toBe("3");
  expect(await one.expire("d", 1000)).toBe(1);
  expect(await two.persist("d")).toBe(1);
  expect(await three.hdel("hash", "a")).toBe(1);
  expect(await one.lpop("list")).toBe("a");
  expect(await two.lpop("list", 2)).toEqual(["b", "c"]);
  expect(await three.blpop("list", 1)).toEqual(["list", "d"]);
  expect(await one.ltrim("list", 0, 0)).toBe("OK");
  expect(await two.spop("set")).toMatch(/[bc]/);
  expect(await three.zpopmin("scores")).toEqual(["a", "1"]);
  expect(await one.zrem("scores", "b")).toBe(1);
  expect(await two.xdel("stream", "1-1")).toBe(1);
  expect(await three.eval("return redis.call('DEL', KEYS[1])", 1, "renamed")).toBe(1);
  await expect(three.eval("return redis.call('SET', KEYS[1], 1)", 1, "new")).rejects.toThrow(FULL);
  // As in Redis, which would have to keep the commands.
  await expect(one.multi().del("d").exec()).rejects.toThrow(/^EXECABORT nothing was run: OOM/);
  const contents = await becomeEqual(ring.servers);
  expect(Object.keys(contents).filter((name) => !name.startsWith("stamp of "))).toHaveLength(8);
  // Where nobody does better, clients may come as before.
  await until(async () => /^200 ready\nrefusing: .* reports: OOM /.test(await readiness(ring)));

  expect(await two.flushall()).toBe("OK");
  await until(async () => (await one.dbsize()) === 0);
  await limit(ring, 0);
  expect(await three.set("new", "1")).toBe("OK");
  await becomeEqual(ring.servers);
});

async function readiness({ members }: RedisRing): Promise<string> {
  const answer = await fetch(`${members[0]!.statsUrl}/readyz`);
  return `${answer.status} ${await answer.text()}`;
}
