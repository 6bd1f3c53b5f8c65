/**
 * Compares keyspace notifications with redis-server. Each command must emit the same events on a
 * standalone node, in a strict database and in a ring.
 */
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-any-node.ts";
import { breadth } from "../../breadth.ts";
import { startNodes } from "../strict/targets.ts";
import { REDIS_IS_MISSING, RedisServer, redisServerPath } from "./redis-server.ts";

/** Each line on its own; `|` stands between the arguments of those that have spaces. */
const READS = `
GET missing
MGET k missing
HGET missing f
GET k`;
const WRITES = `
SET a 1
SET a 2 EX 100
SETEX a 100 v
GETEX a PERSIST
GETEX a EX 50
GETEX a
GET a
APPEND a x
SETRANGE a 3 yy
GETSET a 5
INCR a
DECRBY a 3
INCRBYFLOAT a 1.5
MSET a 1 b 2
MSETNX a 1 zz 2
SETNX a 9
SETBIT a 3 1
BITFIELD a SET u8 0 7
BITOP AND c a b
BITOP AND c none
PFADD pf x
PFADD pf x
PFMERGE pf2 pf
EXPIRE a 100
EXPIRE none 100
PERSIST a
PERSIST a
PEXPIRE a -1
RENAME b d
COPY d e
COPY d e DB 1
MOVE d 2
GETDEL e
DEL a b c d none pf pf2
UNLINK none
RPUSH l 1 2 3 4 5
LPUSH l 0
LPUSHX none 1
LPOP l
RPOP l 1
LSET l 0 x
LINSERT l BEFORE x y
LREM l 1 y
LREM l 1 nope
LTRIM l 0 1
LMOVE l m LEFT RIGHT
RPOPLPUSH l m
LMPOP 2 l m RIGHT COUNT 1
BLPOP l m 1
SADD s 1 2 3
SADD s 1
SREM s 1
SREM s 1
SMOVE s t 2
SINTERSTORE u s s
SUNIONSTORE u s t
SDIFFSTORE u s s
SPOP s
SPOP none
ZADD z 1 a 2 b 3 c 4 d
ZADD z 1 a
ZADD z XX CH 5 a
ZADD z INCR 1 a
ZINCRBY z 1 b
ZREM z a
ZREM z a
ZPOPMIN z
ZRANGESTORE y z 0 -1
ZUNIONSTORE y 1 z
ZINTERSTORE y 2 z none
BZPOPMAX z 1
ZREMRANGEBYRANK z 0 -1
GEOADD g 13.36 38.11 p
GEOSEARCHSTORE g2 g FROMLONLAT 13 38 BYRADIUS 200 km
HSET h a 1 b 2
HSET h a 1
HSETNX h a 1
HINCRBY h a 1
HINCRBYFLOAT h a 1.5
HDEL h a
HDEL h a
HDEL h b
XADD x 1-1 f v
XADD x 1-2 f v
XGROUP CREATE x g $
XGROUP SETID x g 0
XREADGROUP COUNT 1 GROUP g one STREAMS x >
XREADGROUP GROUP g one COUNT 1 STREAMS x >
XCLAIM x g two 0 1-1
XCLAIM x g one 0 1-1
XAUTOCLAIM x g three 0 0
XGROUP CREATECONSUMER x g three
XGROUP DELCONSUMER x g nobody
XGROUP DELCONSUMER x g two
XGROUP DESTROY x g
XDEL x 1-1
XTRIM x MAXLEN 0
SORT t STORE sorted
SORT none STORE sorted
EVAL|redis.call('SET', 'k', 1) redis.call('RPUSH', 'q', 1, 2) return redis.call('LPOP', 'q')|2|k|q
EVAL|redis.call('SET', KEYS[1], 1) redis.call('SET', KEYS[1], 1) redis.call('DEL', KEYS[1], 'none')|2|a|none
EVAL|redis.call('SADD', KEYS[2], 1) redis.call('SADD', KEYS[2], 1) for i = 1, 2 do redis.call('SUNIONSTORE', KEYS[1], KEYS[2]) end|2|a|b
EVAL|redis.call('RPUSH', KEYS[1], 1, 2) redis.call('RPUSH', KEYS[2], 1) redis.call('LMPOP', 2, KEYS[1], KEYS[2], 'LEFT')|2|c|d
GET missing
FLUSHDB
SET last 1`;

const linesOf = (text: string) => text.trim().split("\n");
const commandOf = (line: string) => line.split(line.includes("|") ? "|" : " ");

/** Returns the events that a subscriber receives for each command. */
async function eventsOn(connect: () => Redis): Promise<Record<string, string[]>> {
  const [listener, client] = [connect(), connect()];
  onTestFinished(() => {
    listener.disconnect();
    client.disconnect();
  });
  await client.config("SET", "notify-keyspace-events", "KEAn");
  expect(await client.config("GET", "notify-keyspace-events")).toEqual([
    ...["notify-keyspace-events", "AKE"],
  ]);
  let heard: string[] = [];
  let over = () => {};
  listener.on("pmessage", (_, channel: string, text: string) => {
    if (channel === "over") over();
    else heard.push(`${channel} ${text}`);
  });
  await listener.psubscribe("__key*__:*", "over");
  const events: Record<string, string[]> = {};
  const writes = linesOf(WRITES);
  for (const [at, line] of [...writes, ...linesOf(READS)].entries()) {
    const [name = "", ...args] = commandOf(line);
    if (at === writes.length) await client.config("SET", "notify-keyspace-events", "Km");
    const told = new Promise<void>((resolve) => {
      over = resolve;
    });
    heard = [];
    await client.call(name, ...args);
    await client.publish("over", "");
    await told;
    events[`${at} ${line}`] = heard;
  }
  return events;
}

it.skipIf(redisServerPath === undefined)(
  redisServerPath === undefined ? REDIS_IS_MISSING : "all events of keys are those of redis-server",
  async () => {
    const redis = await RedisServer.start();
    onTestFinished(() => redis.stop());
    const theirs = await eventsOn(() => new Redis(redis.path));
    for (const strict of ["", "all"]) {
      const node = await createNode({ listen: "127.0.0.1:0", strict });
      onTestFinished(() => node.close());
      await node.ready();
      const { port, host } = node.address;
      expect(await eventsOn(() => new Redis(port, host))).toEqual(theirs);
    }
    const ring = await startNodes(3, {
      readConsistency: "dc_quorum",
      writeConsistency: "dc_quorum",
    });
    onTestFinished(async () => void (await Promise.all(ring.map((node) => node.close()))));
    expect(await eventsOn(() => new Redis(ring[1]!.address))).toEqual(theirs);
    const members = await startNodes(3, { strict: "all" });
    onTestFinished(async () => void (await Promise.all(members.map((node) => node.close()))));
    // The subscriber and the writer are connected to different members.
    let next = 0;
    // Only the member that serves a read reports its misses.
    const ofWrites = (events: object) => Object.entries(events).slice(0, linesOf(WRITES).length);
    for (let left = breadth(1, 3); left > 0; left--) {
      await members[0]!.execute(["FLUSHALL"]);
      const ours = await eventsOn(() => new Redis(members[next++ % 3]!.address));
      expect(ofWrites(ours)).toEqual(ofWrites(theirs));
    }
  },
);

it("MONITOR shows what all clients send, without passwords", async () => {
  const node = await createNode({ listen: "127.0.0.1:0" });
  onTestFinished(() => node.close());
  const client = new Redis({ ...node.address, db: 2 });
  onTestFinished(() => client.disconnect());
  await client.set("before", "1");
  const monitor = await new Redis({ ...node.address, lazyConnect: true }).monitor();
  onTestFinished(() => monitor.disconnect());
  const seen: unknown[] = [];
  monitor.on("monitor", (_, args: string[], source: string, database: string) =>
    seen.push([...args, source.replace(/\d+$/, ""), database]),
  );
  await client.set("k", 'two "words"\n\xe9');
  await client.multi().incr("n").exec();
  await client.call("HELLO", "3", "AUTH", "default", "secret").catch(() => {});
  await client.config("GET", "maxmemory");
  await client.ping();
  await expect.poll(() => seen.length).toBe(6);
  const from = ["127.0.0.1:", "2"];
  expect(seen).toEqual([
    ["set", "k", 'two "words"\\n\\xc3\\xa9', ...from],
    ["multi", ...from],
    ["incr", "n", ...from],
    ["exec", ...from],
    ["HELLO", "3", ...Array(3).fill("(redacted)"), ...from],
    ["ping", ...from],
  ]);
});
