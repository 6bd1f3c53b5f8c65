// @upstash/redis and @upstash/ratelimit with upstashRequester(), in memory and over HTTP.
import { Redis } from "@upstash/redis";
import { describe, expect, it } from "vitest";
import { upstashRequester } from "../../../src/adapters/adapters.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { loadPackage, startEmbedded, startTarget, urlOf, WAYS } from "./nodes.ts";

/** Each request uses one connection. */
async function countConnections(node: Node): Promise<number> {
  const info = String(await node.execute(["INFO", "stats"]));
  return Number(/total_connections_received:(\d+)/.exec(info)![1]);
}

describe.each(WAYS)("@upstash/redis %s", (way) => {
  async function start() {
    const { node, target } = await startTarget(way);
    return { node, redis: new Redis(upstashRequester(target)) };
  }

  it("returns what the client's own transport returns, with or without base64", async () => {
    const settings = { webListen: "127.0.0.1:0", requirepass: "secret" };
    const node = await startEmbedded(settings);
    const url = `http://127.0.0.1:${node.webAddress!.port}`;
    const use = async (redis: Redis) => {
      await redis.flushall();
      await node.set("bytes", new Uint8Array([97, 255, 0]));
      return [
        await redis.mset({ user: { name: "Zoë 😀" }, encoded: "T0s=", ok: "OK", empty: "" }),
        await redis.mget("user", "encoded", "ok", "empty", "bytes", "missing"),
        await redis.zadd("board", { score: 1.5, member: "ada" }),
        await redis.zrange("board", 0, -1, { withScores: true }),
        await redis.hset("hash", { yes: true, count: 3 }),
        await redis.hgetall("hash"),
        await redis.pipeline().incr("n").get("n").exec(),
        await redis.multi().incr("n").type("n").exec(),
        await redis.eval("return {1, ARGV[1]}", [], ["two"]),
      ];
    };
    const requester = upstashRequester(way === "in memory" ? node : url, { password: "secret" });
    const seen = await use(new Redis(requester));
    expect(seen[1]).toEqual([{ name: "Zoë 😀" }, "T0s=", "OK", "", "a\ufffd\0", null]);
    expect(seen[3]).toEqual(["ada", 1.5]);
    for (const responseEncoding of ["base64", false] as const) {
      expect(seen).toEqual(await use(new Redis({ url, token: "secret", responseEncoding })));
    }
  });

  it("sends commands that are issued together as pipelines", async () => {
    const { node, redis } = await start();
    const before = await countConnections(node);
    const counts = await Promise.all(Array.from({ length: 1500 }, () => redis.incr("n")));
    expect(new Set(counts).size).toBe(1500);
    expect((await countConnections(node)) - before).toBe(2);
    const large = "x".repeat(600_000);
    expect(await Promise.all([redis.set("a", large), redis.set("b", large)])).toEqual(["OK", "OK"]);
  });

  it("keeps failing, malformed and blocking commands from affecting others", async () => {
    const { redis } = await start();
    const outcomes = await Promise.all([
      redis.exec(["BLPOP", "jobs", "30"]),
      redis.exec(["SELECT", "1"]).catch(String),
      redis.set("text", "hello"),
      redis.incr("text").catch(String),
      redis.get(undefined as never).catch(String),
      redis.rpush("jobs", "job"),
    ]);
    expect(outcomes).toEqual([
      ["jobs", "job"],
      expect.stringMatching(/^UpstashError: ERR SELECT was not run/),
      "OK",
      expect.stringMatching(/^UpstashError: ERR value is not an integer/),
      expect.stringMatching(/^UpstashError: ERR nothing was run/),
      1,
    ]);
  });

  it("reports errors in pipelines and transactions", async () => {
    const { redis } = await start();
    await expect(redis.pipeline().set("a", "b").incr("a").exec()).rejects.toThrow(
      /^Command 2 \[ incr \] failed: ERR value is not an integer/,
    );
    await expect(redis.multi().del("a").hset("hash", {}).exec()).rejects.toMatchObject({
      code: "REQUEST_FAILED",
      message: expect.stringContaining("wrong number of arguments"),
    });
    expect(await redis.get("a")).toBe("b");
  });

  it("receives messages until it unsubscribes or the node closes", async () => {
    const { node, redis } = await start();
    const [leaving, staying] = [redis.subscribe("a/b ?"), redis.psubscribe("a*")];
    const next = (subscriber: typeof leaving, event: string) =>
      new Promise((resolve) => subscriber.on(event as "message", resolve));
    await Promise.all([next(leaving, "subscribe"), next(staying, "psubscribe")]);
    const messages = Promise.all([next(leaving, "message"), next(staying, "pmessage")]);
    const message = { text: "é\n".repeat(50_000) };
    await redis.publish("a/b ?", message);
    expect(await messages).toMatchObject([
      { channel: "a/b ?", message },
      { pattern: "a*", message },
    ]);
    await leaving.unsubscribe();
    await expect.poll(() => redis.publish("a/b ?", "anyone?")).toBe(1);
    const failed = next(staying, "error");
    await node.close();
    expect(await failed).toMatchObject({ code: "CLOSED" });
  });

  it.for(["standalone", "strict"])("limits rates on a %s node", async (mode, context) => {
    const { Ratelimit } = loadPackage(context, "@upstash/ratelimit");
    const { target } = await startTarget(way, mode === "strict" ? { strict: true } : {});
    const redis = new Redis(upstashRequester(target));
    // The windows are so long that no test crosses the end of one.
    const limiters = [
      Ratelimit.fixedWindow(3, "100000 d"),
      Ratelimit.slidingWindow(3, "100000 d"),
      Ratelimit.tokenBucket(3, "100000 d", 3),
    ];
    for (const [i, limiter] of limiters.entries()) {
      const limit = new Ratelimit({ redis, limiter, prefix: `limit${i}`, timeout: 0 });
      const results = await Promise.all(Array.from({ length: 5 }, () => limit.limit("ada")));
      expect(results.filter(({ success }) => success)).toHaveLength(3);
    }
  });
});

it("rejects commands for a closed node", async () => {
  const node = await startEmbedded();
  await node.close();
  await expect(new Redis(upstashRequester(node)).get("a")).rejects.toMatchObject({
    code: "CLOSED",
  });
});

it("reports a wrong password, a wrong listener and an unreachable node", async () => {
  const node = await startEmbedded({ webListen: "127.0.0.1:0", statsListen: "127.0.0.1:0" });
  const get = (url: string) => new Redis(upstashRequester(url)).get("a");
  await expect(get(urlOf(node.webAddress!.port, "wrong"))).rejects.toThrow(/^WRONGPASS/);
  await expect(get(urlOf(node.statsAddress!.port))).rejects.toThrow(/--web-listen/);
  const [port] = (await freePorts(1)) as [number];
  await expect(get(urlOf(port))).rejects.toMatchObject({ code: "DIAL_FAILED" });
});
