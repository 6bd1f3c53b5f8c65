// Client-side caching in a ring whose replicas apply a write at different times.
import { describe, expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { concat } from "../../../src/codec/concat.ts";
import { encodeRequest } from "../../../src/engine/kernel-driver.ts";
import { isError, type Reply, ReplyReader } from "../../../src/sim/client/replies.ts";
import type { SimNode } from "../../../src/sim/cluster.ts";
import { Random } from "../../../src/sim/random.ts";
import { breadth } from "../../breadth.ts";
import { SEED } from "../../seed.ts";
import { QUORUM, SIX, SimulatedRing, THREE } from "./simulated-ring.ts";

const ONE = { readConsistency: "dc_one", writeConsistency: "dc_one" } as const;
const invalidate = (...keys: string[]) => ["invalidate", keys];
const FLUSH = ["invalidate", null];
/** Inline commands would never be part of a run. */
const requestOf = (line: string) => encodeRequest(line.trim().split(/ +/).map(fromLatin1));
const some = (nodes: readonly SimNode[]) => breadth(nodes.slice(0, 2), nodes);

/** Opens a RESP3 connection with tracking. Its pushes are parsed as arrays. */
async function track(ring: SimulatedRing, node: SimNode, options = "") {
  const parser = new ReplyReader();
  const inbox: Reply[] = [];
  let text = "";
  const received = (bytes: Uint8Array) => {
    const lines = (text + latin1(bytes)).split("\r\n");
    text = lines.pop()!;
    for (const line of lines) {
      const asResp2 = line.replace(/^>/, "*").replace(/^_$/, "$-1");
      parser.push(fromLatin1(`${asResp2.replace(/^%(\d+)/, (_, n) => `*${2 * n}`)}\r\n`));
    }
    for (let next = parser.next(); next !== undefined; next = parser.next()) client.onReply(next);
  };
  const stream = await ring.dial(node, (dialled) => {
    dialled.start({ received, ended() {}, drained() {}, closed() {} });
    return dialled;
  });
  const client = {
    onReply: (reply: Reply): void => void inbox.push(reply),
    send: (...lines: string[]) => stream.write(concat(lines.map(requestOf))),
    /** Sends commands, and returns all that has arrived as soon as anything has. */
    run: async (...lines: string[]) => {
      client.send(...lines);
      await ring.until(() => inbox.length !== 0);
      return inbox.splice(0);
    },
    /** Returns all that arrives within some time. */
    take: async (ms?: number) => {
      await ring.settle(ms);
      return inbox.splice(0);
    },
  };
  await client.run("HELLO 3");
  expect(await client.run(`CLIENT TRACKING ON ${options}`)).toEqual(["OK"]);
  return client;
}

const MODES = ["", "BCAST"];
const FAULTS = ["crashes", "is cut off"];

describe.each([
  ["three members", THREE, QUORUM, MODES, FAULTS],
  ["six members", SIX, QUORUM, breadth(["BCAST"], MODES), breadth(["is cut off"], FAULTS)],
  ["six members at DC_ONE", SIX, ONE, breadth([""], MODES), breadth(["crashes"], FAULTS)],
] as const)("client-side caching in a ring of %s", (_, shape, levels, modes, faults) => {
  it("sends no flush to a new connection, also while a member is down", async () => {
    const ring = await SimulatedRing.start(shape, levels);
    expect(await (await track(ring, ring.nodes[0]!)).take(500)).toEqual([]);
    ring.nodes[2]!.crash("process");
    await ring.settle();
    expect(await (await track(ring, ring.nodes[1]!, "BCAST")).take(500)).toEqual([]);
  });

  it.each(modes)(
    "sends one message for a write to a client with TRACKING ON %s that reads again at once",
    async (options) => {
      const ring = await SimulatedRing.start(shape, levels);
      const writer = await ring.connect(ring.nodes[1]!);
      for (const [index, node] of some(ring.nodes).entries()) {
        const key = `key${index}`;
        const client = await track(ring, node, options);
        const messages: Reply[] = [];
        client.onReply = (reply) => {
          if (!Array.isArray(reply)) return;
          messages.push(reply);
          client.send(`EXISTS ${key}`);
        };
        client.send(`EXISTS ${key}`);
        await ring.settle();
        const writes = ["SET # 1", "INCR #", "DEL #", "HSET # a 1", "HSET # b 1", "PEXPIRE # 3000"];
        for (const write of writes) {
          await writer.run(write.replace("#", key));
          await ring.settle(write === "HSET # a 1" ? 2500 : 300);
          expect(messages.splice(0), write).toEqual([invalidate(key)]);
        }
        await writer.run("FLUSHALL");
        await ring.settle(300);
        expect(messages).toEqual([FLUSH]);
      }
    },
  );

  it.each(modes)(
    "appends the invalidation to the reply to a write of a client with TRACKING ON %s",
    async (options) => {
      const ring = await SimulatedRing.start(shape, levels);
      for (const [index, node] of some(ring.nodes).entries()) {
        const key = `key${index}`;
        const client = await track(ring, node, options);
        for (const [write, reply] of [
          [`SET ${key} 1`, "OK"],
          [`INCR ${key}`, 2],
        ] as const) {
          await client.run(`GET ${key}`);
          expect(await client.run(write)).toEqual([reply, invalidate(key)]);
        }
        expect(await client.run(`GET ${key}`)).toEqual(["2"]);
        // A write that changes nothing invalidates nothing.
        expect(await client.run(`SETNX ${key} 3`)).toEqual([0]);
        await client.run("MULTI");
        await client.run(`INCR ${key}`);
        expect(await client.run("EXEC")).toEqual([[3], invalidate(key)]);
        expect(await client.run("FLUSHDB")).toEqual(["OK", FLUSH]);
        expect(await client.take(300)).toEqual([]);
      }
    },
  );

  it.each(modes)(
    "keeps the order of replies and invalidations in a pipeline with TRACKING ON %s",
    async (options) => {
      const ring = await SimulatedRing.start(shape, levels);
      const writer = await ring.connect(ring.nodes[1]!);
      for (const [index, node] of some(ring.nodes).entries()) {
        const [a, z] = [`alpha${index}`, `zulu${index}`];
        const client = await track(ring, node, options);
        client.send(`GET ${a}`, `GET ${z}`, `SET ${a} 1`, `GET ${z}`, `INCR ${z}`, `INCR ${a}`);
        const last = options === "BCAST" ? [2, invalidate(a)] : [2];
        const first = [null, null, "OK", invalidate(a), null, 1, invalidate(z)];
        expect(await client.take(300)).toEqual([...first, ...last]);
        client.send(`GET ${a}`, `SET ${a} 3`, `GET ${a}`);
        expect(await client.take(300)).toEqual(["2", "OK", invalidate(a), "3"]);
        await writer.run(`DEL ${a}`);
        expect(await client.take()).toEqual([invalidate(a)]);
      }
    },
  );

  it("invalidates the destination of BLMOVE after its reply, and also while it blocks", async () => {
    const ring = await SimulatedRing.start(shape, levels);
    const writer = await ring.connect(ring.nodes[1]!);
    for (const [index, node] of some(ring.nodes).entries()) {
      const [from, to] = [`{${index}}from`, `{${index}}to`];
      const client = await track(ring, node);
      const move = [`LLEN ${to}`, `BLMOVE ${from} ${to} LEFT LEFT 0`];
      expect(await client.run(...move)).toEqual([0]);
      await ring.settle();
      await writer.run(`RPUSH ${from} a`);
      expect(await client.take()).toEqual(["a", invalidate(to)]);
      expect(await client.run(...move)).toEqual([1]);
      await writer.run(`DEL ${to}`);
      expect(await client.take(500)).toEqual([invalidate(to)]);
    }
  });

  it.each(modes)(
    "leaves no stale value in the cache of a client with TRACKING ON %s when links stall",
    async (options) => {
      const random = new Random(`stalled links ${SEED}`);
      const ring = await SimulatedRing.start(shape, levels);
      const pick = <T>(items: readonly T[]) => items[random.below(items.length)]!;
      const writers = [];
      const caches = [];
      for (const node of ring.nodes) {
        writers.push(await ring.connect(node));
        caches.push(await cacheOf(ring, node, options));
      }
      for (let round = 0; round < breadth(3, 20); round++) {
        const links = ring.nodes.flatMap((from) =>
          ring.nodes.filter((to) => to !== from && random.chance(0.4)).map((to) => [from, to]),
        );
        for (const [from, to] of links) ring.network.block(from!.host, to!.host);
        for (const [from, to] of links) {
          if (random.chance(0.4)) pick(writers).send(pick(WRITES).replace("#", `${round}`));
          await ring.settle(random.chance(0.03) ? 120 : random.exponential(1));
          ring.network.unblock(from!.host, to!.host);
        }
        // A link resumes after a random retransmission delay, with a mean of 100 ms.
        await ring.settle(2500);
        await expectFresh(ring, ring.nodes[0]!, caches);
      }
    },
  );

  it.each(faults)("leaves no stale value when a member %s", async (fault) => {
    const ring = await SimulatedRing.start(shape, levels);
    const [failing, ...others] = ring.executorFirst("alpha");
    const caches = [];
    for (const node of others) {
      for (const options of MODES) caches.push(await cacheOf(ring, node, options));
    }
    // A member that is cut off closes the connections that it refuses, so this client is idle then.
    let isCut = false;
    const apart = await cacheOf(ring, failing, "", () => isCut);
    const [first, second] = [await ring.connect(failing), await ring.connect(others[0])];
    await ring.settle();
    // The member's last writes reach only some of the others.
    ring.network.block(failing.host, others[0].host);
    first.send("SET alpha 1", "INCR zulu", "HSET hash a 1");
    await ring.settle(5);
    ring.partition("block", failing);
    isCut = true;
    ring.network.unblock(failing.host, others[0].host);
    if (fault === "crashes") failing.crash("process");
    await ring.settle(breadth(5000, 10_000));
    await second.run("SET alpha 2", "INCR zulu", "HSET hash b 1");
    await ring.settle(600);
    await expectFresh(ring, others[0], caches);
    if (fault === "crashes") failing.start();
    else caches.push(apart);
    ring.partition("unblock", failing);
    await ring.whole();
    isCut = false;
    await ring.settle(600);
    await second.run("DEL alpha");
    await ring.settle(3000);
    await expectFresh(ring, others[0], caches);
  });
});

/** Expects each cache to hold the values that a quorum read returns. */
async function expectFresh(ring: SimulatedRing, node: SimNode, caches: Map<string, Reply>[]) {
  const reader = await ring.connect(node);
  expect(await reader.run("RINGLET CONSISTENCY DC_QUORUM")).toBe("OK");
  for (const [key, read] of Object.entries(READS)) {
    const value = await reader.run(read);
    for (const cache of caches) expect(cache.get(key), key).toEqual(value);
  }
  reader.close();
}

const READS = { alpha: "GET alpha", zulu: "GET zulu", hash: "HLEN hash" };
const WRITES = ["SET alpha #", "DEL alpha", "INCR zulu", "HSET hash # 1", "HDEL hash #", "FLUSHDB"];

/**
 * Returns a cache of the keys of READS, which reads a key again as soon as it is invalidated and
 * `isIdle` returns false.
 */
async function cacheOf(ring: SimulatedRing, node: SimNode, options: string, isIdle = () => false) {
  const client = await track(ring, node, options);
  const cache = new Map<string, Reply>();
  const asked: string[] = [];
  const read = (key: string) => {
    cache.delete(key);
    if (isIdle()) {
      ring.world.schedule(200, "next read", () => read(key));
      return;
    }
    asked.push(key);
    client.send(READS[key as keyof typeof READS]);
  };
  client.onReply = (reply) => {
    if (Array.isArray(reply)) for (const key of reply[1] ?? Object.keys(READS)) read(key);
    else {
      const key = asked.shift()!;
      if (isError(reply)) ring.world.schedule(200, "next read", () => read(key));
      else cache.set(key, reply);
    }
  };
  for (const key of Object.keys(READS)) read(key);
  return cache;
}

it("a broadcast of an acknowledged write precedes the reply to the client's next command", async () => {
  const ring = await SimulatedRing.start(THREE, QUORUM);
  const [executor, second, third] = ring.executorFirst("key");
  const client = await track(ring, third, "BCAST");
  const writer = await ring.connect(second);
  // The second member's report arrives first, when a quorum is not yet known to hold the write.
  ring.network.delay(executor.host, third.host, 40);
  await writer.run("INCR key");
  await ring.settle(1);
  client.send("PING");
  expect(await client.take(500)).toEqual([invalidate("key"), "PONG"]);
});

it("an invalidation that is due precedes the replies to a pipeline", async () => {
  const ring = await SimulatedRing.start(THREE, QUORUM);
  const [executor, second, third] = ring.executorFirst("key");
  const client = await track(ring, third, "BCAST");
  const writer = await ring.connect(second);
  ring.network.delay(executor.host, third.host, 40);
  await writer.run("INCR key");
  await ring.settle(1);
  client.send("GET key", "GET other");
  expect(await client.take(500)).toEqual([invalidate("key"), "1", null]);
});

it.each([
  ["", ["GET key#"]],
  ["", ["SET other# 1", "GET key#"]],
  ["OPTIN", ["CLIENT CACHING YES", "MULTI", "GET key#", "EXEC", "GET other#"]],
])(
  "a pipeline with TRACKING ON %s of %j takes no round trip per command",
  async (options, lines) => {
    const ring = await SimulatedRing.start(THREE, QUORUM);
    const [, node, other] = ring.executorFirst("key0");
    const client = await track(ring, node, options);
    const msFor = async (count: number) => {
      const numbers = Array.from({ length: count }, (_, i) => `${i}`);
      const all = numbers.flatMap((i) => lines.map((line) => line.replace("#", i)));
      const start = ring.world.nowMs;
      let replies = 0;
      client.onReply = () => replies++;
      client.send(...all);
      await ring.until(() => replies === all.length);
      return ring.world.nowMs - start;
    };
    await msFor(1);
    expect(await msFor(40)).toBeLessThan(5 * (await msFor(1)));

    const messages: Reply[] = [];
    client.onReply = (reply) => messages.push(reply);
    await (await ring.connect(other)).run("SET other39 2", "SET key39 2");
    await ring.settle();
    expect(messages).toEqual([invalidate("key39")]);
  },
);

it("a cache is flushed when a member starts to report that could not be reached at first", async () => {
  const ring = await SimulatedRing.start(THREE, QUORUM);
  await ring.cutOff(ring.nodes[2]!);
  const client = await track(ring, ring.nodes[0]!);
  expect(await client.take(500)).toEqual([]);
  ring.partition("unblock", ring.nodes[2]!);
  await ring.whole();
  expect(await client.take(500)).toEqual([FLUSH]);
});

it("client-side caching never leaves a stale value in a cache that applies messages in order", async () => {
  const random = new Random(`tracking ${SEED}`);
  const ring = await SimulatedRing.start(SIX, QUORUM);
  let text = "";
  const received = (bytes: Uint8Array) => {
    text += latin1(bytes);
  };
  const reader = await ring.dial(ring.nodes[0]!, (stream) => {
    stream.start({ received, ended() {}, drained() {}, closed() {} });
    return stream;
  });
  reader.write(fromLatin1("HELLO 3\r\nCLIENT TRACKING ON\r\n"));
  await ring.until(() => text.endsWith("+OK\r\n"));
  let oldReads = 0;
  for (let round = 0; round < breadth(100, 300); round++) {
    const key = `${random.below(1_000_000)}key`;
    const writer = await ring.connect(random.shuffled(ring.nodes)[0]!);
    const steps = random.shuffled([
      () => writer.send(`SET ${key} new`),
      () => reader.write(fromLatin1(`GET ${key}\r\n`)),
    ]);
    text = "";
    steps[0]!();
    await ring.settle(random.fraction() / 4);
    steps[1]!();
    await ring.settle(10);
    // The reply is the new value, or a null that is followed by an invalidation.
    expect(text).toMatch(/\r\nnew\r\n|_\r\n.*invalidate/s);
    if (!text.includes("new")) oldReads++;
    writer.close();
  }
  expect(oldReads).toBeGreaterThan(0);
});
