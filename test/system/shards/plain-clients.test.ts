// Two strict shards and a spare member, as clients that do not know Redis Cluster see them.

import { once } from "node:events";
import { readdirSync } from "node:fs";
import { createConnection } from "node:net";
import { isDeepStrictEqual } from "node:util";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { multiKeyDifferences } from "../../reference/multi-key-commands.ts";
import { SEED } from "../../seed.ts";
import { unfriendlyText } from "../../unfriendly-data.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import type { Argument } from "../../unit/store/harness.ts";
import { RandomSource } from "../../unit/store/random-source.ts";
import { expectSilentPipelines } from "../clients/client-reply.ts";
import { serveInProcess } from "../cluster/in-process.ts";
import { type CommandSource, KEYS } from "../differential/command-source.ts";
import { saysTheSame } from "../differential/equivalence.ts";
import { type Cluster, type ClusterMember, freePorts, places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { connect, error, isBlocked } from "./plain-client.ts";
import { HIGH, LOW, startSharded } from "./sharded-cluster.ts";

const HOST = "127.0.0.1";
const OK = "+OK\r\n";

let cluster: Cluster;
let standalone: Awaited<ReturnType<typeof serveInProcess>>;
/** A member of the shard of LOW, a member of the shard of HIGH, and the spare member. */
let low: ClusterMember;
let high: ClusterMember;
let spare: ClusterMember;
let memcachedPort: number;
let webPort: number;
beforeAll(async () => {
  [memcachedPort, webPort] = (await freePorts(2)) as [number, number];
  const doors = [
    "--memcached-listen",
    `${HOST}:${memcachedPort}`,
    "--web-listen",
    `${HOST}:${webPort}`,
  ];
  [cluster, standalone] = await Promise.all([
    startSharded({
      places: [...places(2, 2), { datacenter: "dc1", rack: "r2", tokens: "3000000000" }],
      flagsOf: (index) => (index === 4 ? doors : []),
      processes: [],
      keep: true,
    }),
    serveInProcess({ keep: true }),
  ]);
  [low, high, , , spare] = cluster.members as ClusterMember[] as [
    never,
    never,
    never,
    never,
    never,
  ];
});
afterAll(() => Promise.all([cluster.stop(), standalone.stop()]));
beforeEach(async () => expect(await spare.send(["SELECT", 0], ["FLUSHALL"])).toEqual([OK, OK]));

const FOLDER = new URL("../differential/", import.meta.url);
const sources: [string, CommandSource][] = [];
for (const file of readdirSync(FOLDER).filter((name) => name.endsWith("-commands.ts"))) {
  const exports = (await import(new URL(file, FOLDER).href)) as Record<string, CommandSource>;
  sources.push(...Object.entries(exports).filter(([name]) => name.endsWith("Command")));
}

it("CLIENT REPLY discards the right replies of both shards", async () => {
  for (const [at, member] of [low, spare].entries()) {
    await expectSilentPipelines((await connect(member)).raw, [`${LOW}${at}`, `${HIGH}${at}`]);
  }
});

describe("two shards reply as a standalone node does", () => {
  it.each(sources)("%s", async (name, source) => {
    // The families take turns in starting with RESP2 at the spare member, or RESP3 at a leader.
    const first = SEED + sources.findIndex(([other]) => other === name);
    for (let round = first; round < first + breadth(1, 8); round++) {
      const random = new RandomSource(round);
      const now = Date.now();
      const tagged = (command: Argument[], tag: string) =>
        command.map((word) => (KEYS.includes(word as never) ? `${tag}${word}` : word));
      const commands = Array.from({ length: 100 }, () =>
        tagged(source(random, now), random.pick([LOW, HIGH])),
      );
      for (const key of KEYS.flatMap((name) => [LOW + name, HIGH + name])) {
        commands.push(["TYPE", key], ["GET", key], ["LRANGE", key, 0, -1], ["SMEMBERS", key]);
        commands.push(["HGETALL", key], ["ZRANGE", key, 0, -1, "WITHSCORES"]);
      }
      const start = [["HELLO", 2 + (round % 2)], ["SELECT", 0], ["FLUSHALL"]];
      const sharded = await connect(round % 2 === 0 ? spare : low);
      const replies = (await sharded.send(...start, ...commands)).slice(start.length);
      // A command that shards refuse must have had no effect.
      const ran = [...commands.keys()].filter(
        (at) => !/^-CROSSSLOT|in strict shards/.test(replies[at]!),
      );
      expect(ran.length).toBeGreaterThan(80);
      const expected = await (await connect(standalone)).send(
        ...start,
        ...ran.map((at) => commands[at]!),
      );
      for (const [index, at] of ran.entries()) {
        const wanted = expected[start.length + index]!;
        if (saysTheSame(commands[at]!, wanted, replies[at]!)) continue;
        expect(
          replies[at],
          `RINGLET_SEED=${SEED}, round ${round}: ${commands[at]!.join(" ")}`,
        ).toBe(wanted);
      }
    }
  });

  it.each([
    "set a 1 → set b 2 → mget a x b a → exists a b a x → touch a b → del a b b x → unlink a b → dbsize",
    "json.set a $ 1 → json.set b $ 2 → json.mget b x a $ → randomkey x → keys a* → flushdb → randomkey",
    "bf.add a x → bf.reserve b 0.1 9 → bf.madd b x y → bf.mexists a x y → bf.card b → del a b",
    "multi → set a x → incr a → ping → get {a}b → exec → multi → get → exec → multi → exec",
    "multi → select 3 → set a three → select 0 → get a → exec → select 3 → get a → dbsize",
    "watch a → set a 5 → multi → get a → exec → watch a {a}b → multi → incr a → exec",
    "watch b → set b 1 → del b → multi → ping → exec → watch b → unwatch → set b 7 → multi → exec",
    "eval return(1) 1 a → evalsha 930269f31393d0be681588b6ab08dccee7d6bb67 1 b → script flush → script exists 930269f31393d0be681588b6ab08dccee7d6bb67",
    "blpop a 0.01 → rpush a x y → blpop a 0 → blmove a {a}b left left 0 → xread block 1 streams b $",
    "foo → get → get a b → incrby a x → hset a → object help → scan x → scan 0 count 0 → flushall x",
  ])("%s", async (script) => {
    const commands = script.split(" → ");
    const expected = await (await connect(standalone)).send("flushall", ...commands);
    for (const member of [spare, low]) {
      expect(
        (await (await connect(member)).send("select 0", "flushall", ...commands)).slice(1),
      ).toEqual(expected);
    }
  });
});

it("what cannot be atomic across shards is refused, and nothing is written", async () => {
  const client = await connect(spare);
  expect(await client.send("MSET a 1 b 2", "RENAME a b", "BLPOP a b 0", "WATCH a b")).toEqual(
    Array(4).fill(error("CROSSSLOT")),
  );
  expect((await client.send("MULTI", "SET a 1", "SET b 1", "EXEC")).at(-1)).toEqual(
    error("CROSSSLOT"),
  );
  for (const command of ["DBSIZE", "FLUSHALL", "SCRIPT FLUSH", "FT._LIST"]) {
    expect((await client.send("MULTI", "SET a 1", command, "EXEC")).slice(2)).toEqual([
      error("ERR .* concerns all shards"),
      error("EXECABORT"),
    ]);
  }
  expect((await client.send("MULTI", "DEL a b", "DISCARD"))[1]).toEqual(error("CROSSSLOT"));
  expect(await client.send("SWAPDB 0 1", "WAITAOF 1 0 0", "DBSIZE")).toEqual([
    error("ERR SWAPDB is not available"),
    error("ERR WAITAOF cannot be used with numlocal"),
    ":0\r\n",
  ]);
  const [, sync] = await client.send("HELLO 3", [
    "RINGLET",
    "SYNC",
    "d".repeat(22),
    "NEW",
    1,
    "",
    "p",
  ]);
  expect(sync).toContain("offline pages are not available in strict shards");
});

it("SCAN, KEYS, DBSIZE, RANDOMKEY, INFO and WAIT cover all shards", async () => {
  const keys = Array.from({ length: 200 }, (_, index) => `key${index}`).sort();
  for (const member of [spare, low]) {
    const client = await connect(member);
    await client.send(...keys.map((key) => ["SET", key, 1]), "EXPIRE key0 1000");
    const scanned: string[] = [];
    let cursor = "0";
    do {
      const [next, found]: [string, string[]] = await client.ask(["SCAN", cursor]);
      scanned.push(...found);
      cursor = next;
      expect(Number.isSafeInteger(Number(cursor))).toBe(true);
    } while (cursor !== "0");
    expect(scanned.sort()).toEqual(keys);
    expect(((await client.ask("KEYS *")) as string[]).sort()).toEqual(keys);
    expect(await client.ask("DBSIZE")).toBe(200);
    expect(keys).toContain(await client.ask("RANDOMKEY"));
    expect(await client.ask("INFO keyspace")).toContain("db0:keys=200,expires=1,");
    expect(await client.send("WAIT 1 0", "WAIT 2 1000")).toEqual([":1\r\n", ":1\r\n"]);
  }
});

it("a pipeline of large values and replies keeps its order across shards", async () => {
  const client = await connect(spare);
  const value = (key: string) => unfriendlyText(key, 3_000_000);
  const items = Array.from({ length: 4000 }, (_, index) => unfriendlyText(index, 500));
  await client.send(
    ["SET", "a", value("a")],
    ["SET", "b", value("b")],
    ["RPUSH", "{a}list", ...items],
  );
  const replies = await client.send(
    ...["GET a", "INCR {b}n", "LRANGE {a}list 0 -1", "GET b", "GET a", "INCR {b}n", "STRLEN a"],
  );
  const expected = [value("a"), 1, items, value("b"), value("a"), 2, 3_000_000];
  expect(isDeepStrictEqual(replies.map(decodeReply), expected)).toBe(true);
});

it("a client that does not read its replies makes no member buffer them", async () => {
  await low.send(["SETRANGE", "a", 1_000_000, "x"]);
  const socket = createConnection({ host: HOST, port: spare.port });
  socket.pause();
  onTestFinished(() => void socket.destroy());
  const calls = async () => {
    const infos = await Promise.all(
      cluster.members.map((one) => one.send(["INFO", "commandstats"])),
    );
    return infos.reduce(
      (sum, [info]) => sum + Number(/cmdstat_get:calls=(\d+)/.exec(info!)?.[1] ?? 0),
      0,
    );
  };
  const before = await calls();
  socket.write("*2\r\n$3\r\nGET\r\n$1\r\na\r\n".repeat(2000));
  let last = before;
  await until(async () => {
    const earlier = last;
    last = await calls();
    return last !== before && last === earlier;
  });
  expect(last - before).toBeLessThan(50);
});

describe("blocking commands", () => {
  it("each element reaches one client, at any member", async () => {
    const members = [spare, low, high];
    const clients = await Promise.all([...members, ...members].map(connect));
    for (const client of clients) client.begin("BLPOP a 0");
    for (const member of members) await isBlocked(member, 2);
    await low.send(["RPUSH", "a", 1, 2, 3, 4, 5, 6]);
    const popped = (await Promise.all(clients.map(({ next }) => next()))) as string[][];
    expect(popped.map(([, element]) => element).sort()).toEqual(["1", "2", "3", "4", "5", "6"]);
  });

  it("CLIENT UNBLOCK and a disconnect end the wait without taking an element", async () => {
    const [client, other] = [await connect(spare), await connect(spare)];
    const id: number = await client.ask("CLIENT ID");
    for (const [mode, reply] of [
      ["TIMEOUT", "*-1\r\n"],
      ["ERROR", error("UNBLOCKED")],
    ]) {
      client.begin("BLPOP a 0");
      await isBlocked(spare, 1);
      expect(await other.ask(["CLIENT", "UNBLOCK", id, mode])).toBe(1);
      expect(await client.raw.receive(1)).toEqual([reply]);
    }
    client.begin("BLPOP a 0");
    await isBlocked(spare, 1);
    client.raw.close();
    await isBlocked(spare, 0);
    expect(await other.send("RPUSH a x", "PING", "LLEN a")).toEqual([
      ":1\r\n",
      "+PONG\r\n",
      ":1\r\n",
    ]);
  });
});

it("scripts and functions reach all shards", async () => {
  const [one, other] = [await connect(low), await connect(spare)];
  const script = "return redis.call('incr', KEYS[1])";
  const digest: string = await one.ask(["SCRIPT", "LOAD", script]);
  const both = [`EVALSHA ${digest} 1 a`, `EVALSHA ${digest} 1 b`];
  expect(await other.send(...both, ...both)).toEqual([":1\r\n", ":1\r\n", ":2\r\n", ":2\r\n"]);
  await one.send("SCRIPT FLUSH", ["EVAL", script, 1, "b"]);
  expect(await other.send(`SCRIPT EXISTS ${digest}`, "MULTI", both[0]!, "EXEC")).toEqual([
    ...["*1\r\n:1\r\n", OK, "+QUEUED\r\n", "*1\r\n:3\r\n"],
  ]);
  const library =
    "#!lua name=lib\nredis.register_function('key', function(keys) return keys[1] end)";
  expect(await one.ask(["FUNCTION", "LOAD", library])).toBe("lib");
  expect(
    await other.send(
      "FCALL key 1 a",
      "FCALL key 1 b",
      ["FUNCTION", "LOAD", library],
      "SCRIPT KILL",
    ),
  ).toEqual([
    ...["$1\r\na\r\n", "$1\r\nb\r\n", error("ERR Library 'lib' already exists"), error("NOTBUSY")],
  ]);
});

it("every member receives each message of a script and each notification once", async () => {
  const subscribers = await Promise.all([spare, low, cluster.members[2]!].map(connect));
  for (const { send } of subscribers) await send("PSUBSCRIBE *", "SSUBSCRIBE a");
  const client = await connect(spare);
  await client.send("CONFIG SET notify-keyspace-events KA");
  onTestFinished(
    async () => void (await spare.send(["CONFIG", "SET", "notify-keyspace-events", ""])),
  );
  const expectAll = async (...message: string[]) => {
    for (const { next } of subscribers)
      expect(((await next()) as string[]).slice(-2)).toEqual(message);
  };
  for (const key of ["a", "b"]) {
    await client.send(["EVAL", "redis.call('publish', 'news', KEYS[1])", 1, key]);
    await expectAll("news", key);
    await client.send(`SET ${key} 1 PX 20`);
    for (const event of ["set", "expire", "expired"])
      await expectAll(`__keyspace@0__:${key}`, event);
  }
  await low.send(["SPUBLISH", "a", "last"]);
  await expectAll("a", "last");
});

it("search results are merged over the shards", async () => {
  const commands = [
    "FT.CREATE docs PREFIX 1 doc SCHEMA title TEXT n NUMERIC SORTABLE kind TAG",
    ...Array.from(
      { length: 40 },
      (_, n) => `HSET doc${n} title word${n % 3} n ${n} kind k${n % 4}`,
    ),
    "FT.SEARCH docs word1 SORTBY n DESC LIMIT 2 5",
    "FT.AGGREGATE docs * GROUPBY 1 @kind REDUCE SUM 1 @n AS sum SORTBY 2 @kind ASC",
    ...[
      "FT.ALIASADD alias docs",
      "FT.SEARCH alias @n:[5,9] LIMIT 0 0",
      "FT._LIST",
      "FT.SEARCH no *",
    ],
    ...["FT.CREATE docs SCHEMA t TEXT", "FT.DROPINDEX docs DD", "DBSIZE", "FT.INFO docs"],
  ];
  const expected = await (await connect(standalone)).send("FLUSHALL", ...commands);
  expect(await (await connect(spare)).send("FLUSHALL", ...commands)).toEqual(expected);
});

it("FT.HYBRID ranks and scores the documents of all shards together", async () => {
  const commands = [
    "FLUSHALL",
    "FT.CREATE both SCHEMA title TEXT v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2",
    ...Array.from({ length: 40 }, (_, n) => `HSET doc${n} title a${n % 3},b${n % 5} v ${n % 7}`),
    "FT.HYBRID both SEARCH a1|b2 VSIM @v 3 LIMIT 0 30",
    "FT.HYBRID both SEARCH a1|b2 VSIM @v 3 RANGE 2 RADIUS 1 COMBINE LINEAR 0 LOAD 2 @title @__score",
  ];
  const results = async (member: typeof spare) => {
    const replies = await (await connect(member)).send(...commands, "FLUSHALL");
    return replies.slice(-3, -1).map((reply) => (reply as unknown[]).slice(0, 4));
  };
  expect(await results(spare)).toEqual(await results(standalone));
});

it("client-side caches and change streams follow the keys of all shards", async () => {
  const [cache, stream] = [await connect(spare), await connect(low)];
  await cache.send("HELLO 3", "CLIENT TRACKING ON", "GET a", "GET b");
  await stream.send("HELLO 3", ["RINGLET", "CHANGES", "PREFIX", ""]);
  for (const key of ["a", "b"]) {
    await high.send(["SET", key, 1]);
    expect(await cache.next()).toEqual(["invalidate", [key]]);
    expect(await stream.next()).toEqual(["ringlet:changes", "set", expect.any(String), key]);
  }
  // The invalidation of a client's own write directly follows the reply.
  cache.begin("GET a", "SET a 2", "PING");
  expect((await cache.raw.receive(3)).map(decodeReply)).toEqual(["1", "OK", ["invalidate", ["a"]]]);
  await stream.next();
  await spare.send(["FLUSHALL"]);
  expect(await stream.next()).toEqual(["ringlet:changes", "resync", expect.any(String)]);
});

it("a numbered write runs once, on whichever member it is repeated", async () => {
  const [first, second] = [await connect(spare), await connect(low)];
  const series: string = await first.ask("RINGLET RESUME");
  const writes = ["RINGLET ONCE 1 INCR a", "RINGLET ONCE 2 INCR b", "RINGLET ONCE 3 INCR a"];
  const replies = [":1\r\n", ":1\r\n", ":2\r\n"];
  expect(await first.send(...writes, "RINGLET ONCE 4 DEL a b")).toEqual([...replies, ":2\r\n"]);
  expect(await second.ask(["RINGLET", "RESUME", series])).toBe(series);
  expect(await second.send(...writes, "SET a 1", "RINGLET ONCE 4 DEL a b", "EXISTS a b")).toEqual([
    ...[...replies, OK, error("UNKNOWN"), ":1\r\n"],
  ]);
});

it("the memcached and HTTP doors reach all shards", async () => {
  const socket = createConnection({ host: HOST, port: memcachedPort }).setEncoding("latin1");
  onTestFinished(() => void socket.destroy());
  socket.write("set a 0 0 1\r\n1\r\nset b 0 0 1\r\n2\r\nget a b\r\n");
  let text = "";
  while (!text.endsWith("END\r\n")) text += (await once(socket, "data"))[0];
  expect(text).toBe("STORED\r\nSTORED\r\nVALUE a 0 1\r\n1\r\nVALUE b 0 1\r\n2\r\nEND\r\n");
  const response = await fetch(`http://${HOST}:${webPort}/mget/a/b`);
  expect(await response.json()).toEqual({ result: ["1", "2"] });
  socket.write("flush_all\r\n");
  await once(socket, "data");
  expect(await spare.send(["DBSIZE"])).toEqual([":0\r\n"]);
});

it("commands on keys in different partitions follow the table of all routers", async () => {
  const errorOf = async (words: string[]) =>
    (await spare.send(["DEL", LOW, HIGH], words)).find((reply) => reply.startsWith("-"));
  expect(await multiKeyDifferences("strictShards", { A: LOW, B: HIGH }, errorOf)).toEqual([]);
});
