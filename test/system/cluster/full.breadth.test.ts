// Tests a ring whose members exceed maxmemory. Commands that free memory must work at every
// consistency level and through every member.
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { type ClusterMember, places, startCluster } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";

const FULL = /^OOM command not allowed/;

function clientOf({ port }: ClusterMember): Redis {
  const client = new Redis({ port, host: "127.0.0.1", maxRetriesPerRequest: 0 });
  onTestFinished(() => client.disconnect());
  return client;
}

it.each(["DC_ONE", "DC_QUORUM", "DC_SAFE_QUORUM"])(
  "a full ring allows deletions at %s, and keeps the replicas equal",
  async (level) => {
    const flags = ["--read-consistency", level, "--write-consistency", level];
    const cluster = await startCluster({ places: places(3), flags });
    await cluster.ready();
    const clients = cluster.members.map(clientOf);
    const [one, two, three] = clients as [Redis, Redis, Redis];
    const long = "x".repeat(1000);
    await one.mset(Array.from({ length: 2000 }, (_, i) => [`key:${i}`, long]).flat());
    await two.hset("hash", { a: long, b: long, c: long, d: "1" });
    await two.hset("other hash", { a: long });
    await three.mset("count", "1", "name", long, "short", "1");
    await cluster.equal();
    for (const client of clients) await client.config("SET", "maxmemory", "1000000");

    for (const client of clients) {
      await expect(client.set("new", "1")).rejects.toThrow(FULL);
      await expect(client.incr("count")).rejects.toThrow(FULL);
      await expect(client.hset("hash", "e", "1")).rejects.toThrow(FULL);
      expect(await client.get("count")).toBe("1");
    }
    for (const [i, client] of clients.entries()) {
      const key = (n: number) => `key:${100 * i + n}`;
      expect(await client.expire(key(1), 1000)).toBe(1);
      expect(await client.persist(key(1))).toBe(1);
      expect(await client.getex(key(1), "EX", 1000)).toBe(long);
      expect(await client.pexpireat(key(2), 1)).toBe(1);
      expect(await client.getdel(key(3))).toBe(long);
      expect(await client.unlink(key(4), key(5), "nothing")).toBe(2);
      expect(await client.del(key(6))).toBe(1);
      expect(await client.hdel("hash", "abc"[i]!)).toBe(1);
      expect(await client.expire("hash", 100)).toBe(1);
      expect(await client.persist("hash")).toBe(1);
      expect(await client.rename(key(7), `renamed:${i}`)).toBe("OK");
      expect(await client.get(`renamed:${i}`)).toBe(long);
    }
    expect(await one.rename("other hash", "renamed hash")).toBe("OK");
    expect(await two.hget("renamed hash", "a")).toBe(long);
    expect(await three.hgetall("hash")).toEqual({ d: "1" });
    await expect(one.set("new", "1")).rejects.toThrow(FULL);
    await cluster.equal();
    expect(await two.flushall()).toBe("OK");
    await until(async () => (await three.dbsize()) === 0);
    expect(await one.set("new", "1")).toBe("OK");
  },
);
