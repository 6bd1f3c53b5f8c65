// Tests subscriptions, functions and RESP3 in a ring with Redis backends.
import { connect } from "node:net";
import type { Redis } from "ioredis";
import { createClient } from "redis";
import { expect, it, onTestFinished } from "vitest";
import { places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { becomeEqual, clientOf, type RedisRing, startRing } from "./redis-ring.ts";

const LIBRARY = `#!lua name=counting
redis.register_function('count', function(keys) return redis.call('INCR', keys[1]) end)
redis.register_function{function_name='look', callback=function(keys) return redis.call('GET', keys[1]) end, flags={'no-writes'}}`;

function clientsOf({ members }: RedisRing): [Redis, Redis, Redis] {
  return members.map((member) => clientOf(member)) as [Redis, Redis, Redis];
}

/** A client of protocol 3. */
async function resp3({ port }: { readonly port: number }) {
  const client = createClient({ RESP: 3, socket: { port, host: "127.0.0.1" } });
  client.on("error", () => {});
  onTestFinished(() => client.destroy());
  await client.connect();
  return client;
}

it("delivers a message from any node to the subscribers of all nodes, once and in order", async (context) => {
  const ring = await startRing(context, "DC_QUORUM");
  const heard = ring.members.map((): string[] => []);
  for (const [i, client] of clientsOf(ring).entries()) {
    client.on("message", (channel, message) => heard[i]!.push(`${channel} ${message}`));
    client.on("pmessage", (_, channel, message) => heard[i]!.push(`${channel} ${message}`));
    expect(await (i === 0 ? client.psubscribe("new*") : client.subscribe("news", "more"))).toBe(
      i === 0 ? 1 : 2,
    );
  }
  const [one, two] = clientsOf(ring);
  const expected = Array.from({ length: 50 }, (_, i) => `news ${i}`);
  const counts = await Promise.all(expected.map((_, i) => one.publish("news", String(i))));
  expect(counts).toEqual(expected.map(() => 3));
  expect(await two.publish("more", "x")).toBe(2);
  expect(await two.publish("nobody", "x")).toBe(0);
  const replies = await one.multi().set("{a}1", "x").publish("more", "y").get("{a}1").exec();
  expect(replies).toEqual([
    [null, "OK"],
    [null, 2],
    [null, "x"],
  ]);
  await until(
    () => heard[1]!.length === 52 && heard[2]!.length === 52 && heard[0]!.length === 50,
    () => `heard: ${JSON.stringify(heard)}`,
  );
  expect(heard[0]).toEqual(expected);
  expect(await one.pubsub("NUMSUB", "news", "more", "none")).toEqual([
    "news",
    2,
    "more",
    2,
    "none",
    0,
  ]);
  expect(((await two.pubsub("CHANNELS")) as string[]).sort()).toEqual(["more", "news"]);
  expect(await one.pubsub("NUMPAT")).toBe(1);
  expect(heard[1]).toEqual([...expected, "more x", "more y"]);
  expect(heard[2]).toEqual([...expected, "more x", "more y"]);
});

it("refuses data commands while a client is subscribed, and accepts them after UNSUBSCRIBE", async (context) => {
  const { members, servers } = await startRing(context, "DC_QUORUM");
  const replies = await members[0]!.send(
    ["SUBSCRIBE", "a"],
    ["SET", "key", "lost"],
    ["PING"],
    ["UNSUBSCRIBE"],
    ["SET", "key", "kept"],
    ["MULTI"],
    ["SUBSCRIBE", "a"],
    ["EXEC"],
    ["PUBLISH", "a", "x"],
  );
  expect(replies).toEqual([
    "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n",
    expect.stringMatching(/^-ERR Can't execute 'set': only/),
    "*2\r\n$4\r\npong\r\n$0\r\n\r\n",
    "*3\r\n$11\r\nunsubscribe\r\n$1\r\na\r\n:0\r\n",
    "+OK\r\n",
    "+OK\r\n",
    expect.stringMatching(/^-ERR 'subscribe' cannot be part of a transaction/),
    expect.stringMatching(/^-EXECABORT/),
    ":0\r\n",
  ]);
  expect(await clientOf(servers[0]!).get("key")).toBe("kept");
});

it("loads functions on every backend, including those that were down, and runs them on the keys' owners", async (context) => {
  const ring = await startRing(context, "DC_QUORUM");
  const { servers } = ring;
  const [one, two, three] = clientsOf(ring);
  expect(await two.function("LOAD", LIBRARY)).toBe("counting");
  for (const [i, client] of [one, two, three].entries()) {
    expect(await client.fcall("count", 1, "counted")).toBe(i + 1);
    expect(await client.fcall_ro("look", 1, "counted")).toBe(String(i + 1));
    expect(await client.function("LIST")).toHaveLength(1);
  }
  await expect(one.fcall("count", 0)).rejects.toThrow(/^ERR 'fcall' names no key/);
  await expect(one.function("LOAD", LIBRARY)).rejects.toThrow(/already exists/);
  await expect(one.function("KILL")).rejects.toThrow(/^NOTBUSY/);
  await expect(one.call("MODULE", "LIST")).rejects.toThrow(/Send it to the servers themselves/);
  await servers[2]!.kill();
  expect(await one.function("LOAD", LIBRARY.replaceAll(/coun|loo/g, "hun"))).toBe("hunting");
  expect(await one.function("DELETE", "counting")).toBe("OK");
  await servers[2]!.run();
  const listed = async () => JSON.stringify(await clientOf(servers[2]!).function("LIST"));
  await until(
    async () => /hunting/.test(await listed()) && !/counting/.test(await listed()),
    () => "the server that was away has other functions",
  );
  expect(await three.function("FLUSH")).toBe("OK");
  for (const server of servers) expect(await clientOf(server).function("LIST")).toEqual([]);
});

it("speaks RESP 3 with the reply types of the backends", async (context) => {
  const ring = await startRing(context, "DC_QUORUM");
  const [two] = [clientsOf(ring)[1]];
  const client = await resp3(ring.members[0]!);
  const other = await resp3(ring.members[2]!);
  await client.hSet("hash", { a: "1", b: "2" });
  expect(await client.sendCommand(["HGETALL", "hash"])).toEqual({ a: "1", b: "2" });
  await two.zadd("scores", 1.5, "member");
  expect(await other.sendCommand(["ZSCORE", "scores", "member"])).toBe(1.5);
  expect(await client.zRangeWithScores("scores", 0, -1)).toEqual([{ value: "member", score: 1.5 }]);
  expect(await client.mGet(["hash2", "nothing"])).toEqual([null, null]);
  expect(await client.multi().hGetAll("hash").zScore("scores", "member").exec()).toEqual([
    { a: "1", b: "2" },
    1.5,
  ]);
  expect(await client.blPop("list", 0.01)).toBeNull();
  const popped = other.bzPopMin("scores", 0);
  expect(await popped).toEqual({ key: "scores", value: "member", score: 1.5 });
  expect(await client.zIncrBy("scores", 0.5, "x")).toBe(0.5);
  // Messages come between the replies of the same connection.
  const heard: string[] = [];
  await client.subscribe("news", (message) => heard.push(message));
  expect(await client.publish("news", "own")).toBe(1);
  expect(await client.get("nothing")).toBeNull();
  expect(await two.publish("news", "two")).toBe(1);
  await until(
    () => heard.length === 2,
    () => `heard: ${heard.join()}`,
  );
  await client.unsubscribe("news");
  expect(await two.publish("news", "late")).toBe(0);
  expect(await client.hGet("hash", "a")).toBe("1");
  // A client of protocol 2 gets what it did.
  expect(await two.call("HGETALL", "hash")).toEqual(["a", "1", "b", "2"]);
});

it("FLUSHALL empties all backends, including those that were down, and keeps later writes", async (context) => {
  const ring = await startRing(context, "DC_QUORUM", places(3, 2));
  const { members, servers } = ring;
  const [one, two] = clientsOf(ring);
  const keys = Array.from({ length: 1500 }, (_, i) => `key:${i}`);
  await one.mset(keys.flatMap((key) => [key, "old"]));
  await one.rpush("list", "a");
  await one.del("key:7");
  await clientOf(servers[1]!).set("past the ring", "x");
  await members[5]!.kill();
  expect(await two.flushall()).toBe("OK");
  expect(await one.dbsize()).toBe(0);
  expect(await one.mget("key:1", "list", "past the ring")).toEqual([null, null, null]);
  // In one pipeline, what comes behind it stays.
  const replies = await two.pipeline().set("key:1", "lost").flushdb().set("key:1", "kept").exec();
  expect(replies?.map(([error]) => error)).toEqual([null, null, null]);
  expect(await one.get("key:1")).toBe("kept");
  await clientOf(servers[0]!).set("later past the ring", "x");
  await clientOf(servers[1]!).set("later past the ring", "x");
  await members[5]!.start();
  await members[5]!.ready();
  await until(
    async () => {
      const sizes = await Promise.all(servers.map((server) => clientOf(server).dbsize()));
      return sizes.every((size) => size <= 2);
    },
    () => "a server has kept what was flushed",
  );
  expect(await one.get("key:2")).toBeNull();
  expect(await one.get("key:1")).toBe("kept");
  expect(await two.get("later past the ring")).toBe("x");
});

it("backends converge if FLUSHALL runs concurrently with writes", async (context) => {
  const ring = await startRing(context, "DC_QUORUM");
  let isOver = false;
  const writers = clientsOf(ring).map(async (client, c) => {
    for (let i = 0; !isOver; i++) await client.set(`key:${c}:${i % 100}`, String(i));
  });
  const flusher = clientOf(ring.members[0]!);
  for (let i = 0; i < 5; i++) expect(await flusher.flushall()).toBe("OK");
  isOver = true;
  await Promise.all(writers);
  await flusher.set("last", "1");
  expect(await becomeEqual(ring.servers)).toHaveProperty("last");
});

it("WAIT returns the number of other replicas that hold the client's writes", async (context) => {
  const ring = await startRing(context, "DC_ONE");
  const [one, two] = clientsOf(ring);
  await one.set("key", "1");
  expect(await one.wait(2, 0)).toBe(2);
  await one.multi().set("key", "2").exec();
  await one.del("nothing");
  expect(await one.wait(5, 20)).toBeLessThan(3);
  await ring.servers[2]!.kill();
  await one.set("other", "1");
  expect(await one.wait(1, 0)).toBe(1);
  expect(await one.wait(2, 50)).toBe(1);
  // A client that has written nothing.
  expect(await two.wait(1, 0)).toBe(2);
  const waiting = one.wait(2, 0);
  await ring.servers[2]!.run();
  expect(await waiting).toBe(2);
});

it("runs a script without keys only if it does not write, and kills an endless script", async (context) => {
  const { members, servers } = await startRing(context, "DC_QUORUM");
  // Until then a server hears nobody.
  for (const server of servers) await clientOf(server).config("SET", "busy-reply-threshold", "50");
  const [one, two] = members.map((member) => clientOf(member)) as [Redis, Redis];
  expect(await one.eval("return ARGV[1]", 0, "x")).toBe("x");
  await expect(one.eval("return redis.call('SET', 'a', 'b')", 0)).rejects.toThrow(
    /^ERR 'eval' names no key: nothing was done/,
  );
  await expect(two.script("KILL")).rejects.toThrow(/^NOTBUSY/);
  const endless = one.eval("while true do redis.call('GET', KEYS[1]) end", 1, "key");
  const ended = expect(endless).rejects.toThrow(/killed by user/i);
  await until(
    async () => (await two.script("KILL").catch(String)) === "OK",
    () => "the script was not ended",
  );
  await ended;
  expect(await one.get("key")).toBeNull();
});

it("does not block in a transaction, and honors CLIENT REPLY", async (context) => {
  const { members, servers } = await startRing(context, "DC_QUORUM");
  const one = clientOf(members[0]!);
  const replies = await one
    .multi()
    .rpush("{a}list", "x")
    .blpop("{a}list", 0)
    .blpop("{a}list", 0)
    .xread("BLOCK", 0, "STREAMS", "{a}stream", "0")
    .exec();
  expect(replies?.map(([, reply]) => reply)).toEqual([1, ["{a}list", "x"], null, null]);
  expect(await members[0]!.send(["CLIENT", "REPLY", "ON"], ["GET", "other"], ["PING"])).toEqual([
    "+OK\r\n",
    "$-1\r\n",
    "+PONG\r\n",
  ]);
  const socket = connect(members[0]!.port, "127.0.0.1");
  socket.write("CLIENT REPLY SKIP\r\nSET a 1\r\nGET a\r\nCLIENT REPLY OFF\r\nSET a 2\r\nPING\r\n");
  socket.write("CLIENT REPLY ON\r\nGET a\r\nQUIT\r\n");
  let text = "";
  for await (const bytes of socket) text += bytes;
  expect(text).toBe("$1\r\n1\r\n+OK\r\n$1\r\n2\r\n+OK\r\n");
  await becomeEqual(servers);
});
