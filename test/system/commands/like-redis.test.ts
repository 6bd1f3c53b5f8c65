/** Details of Redis that applications rely on, in every mode that has the feature. */
import type { Redis } from "ioredis";
import { describe, expect, it } from "vitest";
import { useMode } from "../helpers/modes.ts";
import { until } from "../helpers/until.ts";

const range = (count: number): number[] => Array.from({ length: count }, (_, index) => index);
/** Different integers of both signs, in no order. */
const scattered = (count: number): string[] =>
  range(count).map((index) => String((((index + 1) * 7919) % 10_007) * 1000 - 5_000_000));
const ascending = (members: readonly string[]): string[] =>
  members.toSorted((one, other) => (BigInt(one) < BigInt(other) ? -1 : 1));

/** Collects the keyspace notifications of a key. */
async function eventsOf(client: Redis, key: string): Promise<string[]> {
  const events: string[] = [];
  client.on("message", (_, event) => events.push(event));
  await client.subscribe(`__keyspace@0__:${key}`);
  return events;
}

describe.each(["standalone", "strict", "ring"] as const)("%s", (mode) => {
  const connect = useMode(mode);

  it("returns cursors that fit in 14 digits", async () => {
    const client = connect(1);
    const names = range(1500).map((index) => `name${index}`);
    const pairs = names.flatMap((name) => [1, name]);
    await client.hset("{c}hash", ...names.flatMap((name) => [name, 1]));
    await Promise.all(names.map((name) => client.set(name, 1)));
    const scans = [["SCAN"], ["HSCAN", "{c}hash"]];
    if (mode !== "ring") {
      await client.sadd("{c}set", ...names);
      await client.zadd("{c}zset", ...pairs);
      scans.push(["SSCAN", "{c}set"], ["ZSCAN", "{c}zset"]);
    }
    for (const [command, ...key] of scans) {
      const seen = new Set<string>();
      let cursor = "0";
      do {
        const page = await client.call(command!, ...key, cursor, "MATCH", "name*", "COUNT", 200);
        const [next, items] = page as [string, string[]];
        expect(next).toMatch(/^\d{1,14}$/);
        for (const item of items) if (item !== "1") seen.add(item);
        cursor = next;
      } while (cursor !== "0");
      expect(seen.size, command).toBe(names.length);
    }
    const script = `local at, seen = 0, 0
      repeat
        local page = redis.call('HSCAN', KEYS[1], tostring(at), 'COUNT', 100)
        at, seen = cjson.decode(cjson.encode(tonumber(page[1]))), seen + #page[2] / 2
      until at == 0
      return seen`;
    expect(await client.eval(script, 1, "{c}hash")).toBe(names.length);
  });

  it("holds back the same commands as Redis during CLIENT PAUSE WRITE", async () => {
    const admin = connect(1);
    const reading = "#!lua flags=no-writes\nreturn 1";
    const digest = (await admin.script("LOAD", reading)) as string;
    const passing = [
      ["EVAL", reading, "1", "p"],
      ["EVALSHA", digest.toUpperCase(), "1", "p"],
      ["EVAL_RO", "return 1", "1", "p"],
    ];
    const held = [
      ["EVAL", "return 1", "1", "p"],
      ["EVAL", "#!lua\nreturn 1", "1", "p"],
      ["PUBLISH", "p", "text"],
      ["SPUBLISH", "p", "text"],
      ["PFCOUNT", "p"],
    ];
    if (mode !== "ring") {
      const library = `#!lua name=paused
        redis.register_function('writes', function() return 1 end)
        redis.register_function{function_name='reads', callback=function() return 1 end, flags={'no-writes'}}`;
      await admin.function("LOAD", library);
      passing.push(["FCALL", "reads", "0"], ["FCALL_RO", "reads", "0"]);
      held.push(["FCALL", "writes", "0"]);
    }
    const send = (client: Redis, [name, ...args]: string[]) => client.call(name!, ...args);
    const queue = async (command: string[]) => {
      const client = connect(1);
      await client.multi({ pipeline: false });
      await send(client, command);
      return client;
    };
    const queuedPassing = await Promise.all(passing.map(queue));
    const queuedHeld = await Promise.all(held.map(queue));

    await admin.client("PAUSE", 600_000, "WRITE");
    let answered = 0;
    const waiting = [
      ...held.map((command) => send(connect(1), command)),
      ...queuedHeld.map((client) => client.exec()),
    ].map((reply) => reply.then(() => answered++));
    for (const command of passing) expect(await send(admin, command)).toBe(1);
    for (const client of queuedPassing) expect(await client.exec()).toEqual([[null, 1]]);
    const blocked = async () => ((await admin.client("LIST")) as string).match(/flags=\w*b/g);
    await until(async () => answered !== 0 || (await blocked())?.length === waiting.length);
    expect(answered).toBe(0);
    await admin.client("UNPAUSE");
    await Promise.all(waiting);
  });

  if (mode === "ring") return;

  it.each([4, 100, 512])("returns a set of %i integers in ascending order", async (size) => {
    const client = connect(2);
    const members = [...scattered(size - 2), "9223372036854775807", "-9223372036854775808"];
    const sorted = ascending(members);
    await client.del("ints", "half");
    await client.sadd("ints", ...members);
    await client.sadd("half", ...members.slice(size / 2));
    expect(await client.smembers("ints")).toEqual(sorted);
    expect(await client.sscan("ints", 0)).toEqual(["0", sorted]);
    expect(await client.sort("ints", "BY", "nosort")).toEqual(sorted);
    expect(await client.srandmember("ints", size)).toEqual(sorted);
    expect(await client.sunion("half", "ints")).toEqual(sorted);
    expect(await client.sinter("ints", "half")).toEqual(ascending(members.slice(size / 2)));
    expect(await client.sdiff("ints", "half")).toEqual(ascending(members.slice(0, size / 2)));
    expect(await client.eval("return redis.call('SMEMBERS', KEYS[1])", 1, "ints")).toEqual(sorted);
    await client.sunionstore("stored", "half", "ints");
    expect(await client.smembers("stored")).toEqual(sorted);
    await client.restore("stored", 0, await client.dumpBuffer("ints"), "REPLACE");
    expect(await client.smembers("stored")).toEqual(sorted);
    expect(await client.spop("ints", size)).toEqual(sorted);
  });

  it("keeps the order of integers when another member is added", async () => {
    const client = connect(2);
    await client.sadd("mixed", ...scattered(60), "a", 0);
    expect(await client.smembers("mixed")).toEqual([...ascending(scattered(60)), "a", "0"]);
    expect(await client.smismember("mixed", ...scattered(60))).toEqual(range(60).map(() => 1));
    await client.sadd("beyond", "9223372036854775808", 1);
    expect(await client.sunion("beyond")).toEqual(["9223372036854775808", "1"]);
  });

  it.each([
    ["KA", ["hset", "hexpire", "hexpired", "del"]],
    ["Kx", ["hexpired"]],
    ["Kh", ["hset", "hexpire", "hexpired"]],
    ["Kg", ["del"]],
  ])("notifies of expired fields at every member, with %s", async (classes, expected) => {
    const key = `seats:${classes}`;
    const heard: string[][] = [];
    for (const member of range(3)) {
      await connect(member).config("SET", "notify-keyspace-events", classes);
      heard.push(await eventsOf(connect(member), key));
    }
    await connect().hset(key, "a", 1, "b", 2);
    await connect().call("HPEXPIRE", key, 200, "FIELDS", 2, "a", "b");
    await until(() => heard.every((events) => events.length >= expected.length));
    expect(heard).toEqual([expected, expected, expected]);
  });
});
