// A Worker with single and sharded Durable Objects. /NAME/SHARDS/… is the HTTP API of a store, and
// /check/NAME responds with what the Worker has seen when it used a store itself.
import * as limits from "@upstash/ratelimit";
import { Redis } from "@upstash/redis";
import { upstashRequester } from "ringlet/adapters";
import { nodeObject, objectClient, RingletError, shardedClient } from "ringlet/workers";
import { scanWithTypes, walk } from "../../system/adapters/upstash-calls.ts";
import { useLimits } from "../../system/adapters/upstash-limits.ts";

const password = "secret";
export const Store = nodeObject(() => ({
  password,
  ticketKeys: "0123456789abcdef".repeat(4),
  isolateMemoryBytes: "1gb",
}));

const SHARD_BY = {
  // All keys are on a shard other than the first.
  together: () => "a",
  windows: (key) => key.replace(/:(-?\d+|\*)$/, ""),
};

const storeOf = (env, name, shards) =>
  shards === 0
    ? objectClient(() => env.STORE.getByName(name))
    : shardedClient(env.STORE, { name, shards, shardBy: SHARD_BY[name] });
const redisOf = (store) => new Redis(upstashRequester(store, { password }));
const codeOf = (error) => (error instanceof RingletError ? error.code : String(error));
const text = { as: "text" };

async function untilBlocked(store, count) {
  while (!(await store.execute(["INFO", "clients"], text)).includes(`blocked_clients:${count}`)) {
    // workerd runs no timer while RPC calls follow each other without a pause.
    await scheduler.wait(1);
  }
}

const CHECKS = {
  async upstash(env) {
    const redis = redisOf(env.STORE.getByName("inside"));
    return {
      differences: await walk(redis),
      scanned: await scanWithTypes(redis),
      limits: await useLimits(limits, redis, "limit"),
    };
  },

  async limits(env) {
    const redis = redisOf(storeOf(env, "windows", 4));
    const limiter = limits.Ratelimit.slidingWindow(1, "100000 d");
    const limit = new limits.Ratelimit({ redis, limiter, ephemeralCache: false, timeout: 0 });
    const spread = [];
    for (const id of ["ada", "grace", "alan", "edsger"]) {
      spread.push((await limit.limit(id)).success, (await limit.limit(id)).success);
      await limit.resetUsedTokens(id);
      spread.push((await limit.limit(id)).success);
    }
    return { spread, tagged: await useLimits(limits, redis, "{limit}") };
  },

  async calls(env, shards) {
    const store = storeOf(env, `calls${shards}`, shards);
    const owner = shards === 0 ? store : store.shard("a");
    await store.set("a", "text");
    const controller = new AbortController();
    const blocked = store.execute(["BLPOP", "{a}jobs", 0], { signal: controller.signal });
    await untilBlocked(owner, 1);
    controller.abort("enough");
    const aborted = await blocked.catch((error) => [codeOf(error), error.cause]);
    await store.execute(["RPUSH", "{a}jobs", "job"]);
    const own = new Error("own");
    const watch = { watch: "a" };
    return {
      aborted,
      left: await store.execute(["LLEN", "{a}jobs"]),
      notSent: await store.set("a", "no", { signal: controller.signal }).catch(codeOf),
      unaborted: await store.get("a", { signal: new AbortController().signal, ...text }),
      thrown: await store.execute(["LPOP", "a"]).catch(codeOf),
      nested: (await store.transaction([["LPOP", "a"]])).map(codeOf),
      badJson: await store.get("a", { as: "json" }).catch((error) => [codeOf(error), error.text]),
      badSignal: await store.get("a", { signal: 1 }).catch(codeOf),
      badValue: await store.set("a", Symbol()).catch(codeOf),
      conflict: await store
        .transaction(() => store.set("a", "new").then(() => [["DEL", "a"]]), watch)
        .catch(codeOf),
      isOwnError:
        (await store.transaction(() => Promise.reject(own), watch).catch((e) => e)) === own,
    };
  },

  /** Responds while a command is blocked, which ends the Worker's request. */
  async leave(env) {
    const store = storeOf(env, "left", 0);
    void store.execute(["BLPOP", "jobs", 0]);
    await untilBlocked(store, 1);
    return "left";
  },

  async methods(env) {
    const store = storeOf(env, "methods", 4);
    await store.execute(["MSET", "a", 1, "b", 2, "c", 3, new Uint8Array([255]), 4]);
    const counts = ["a", "b", "c"].map((key) => store.shard(key).execute(["DBSIZE"]));
    const copy = storeOf(env, "copy", 2);
    await copy.execute(["RESTORE", "c", 0, await store.execute(["DUMP", "c"])]);
    return {
      copied: await copy.get("c", text),
      counts: await Promise.all(counts),
      values: await store.execute(["MGET", "c", "x", new Uint8Array([255]), "a"], { as: "json" }),
      otherDatabase: await store.execute(["EXISTS", "a", "b"], { database: 1 }),
      crossed: await store.execute(["RENAME", "a", "b"]).catch(codeOf),
      watched: await store.transaction(() => [["DEL", "b"]], { watch: "a" }).catch(codeOf),
      deleted: await store.del(["a", "b", "x"]),
      changed: await storeOf(env, "methods", 8).get("a").catch(codeOf),
      unsharded: await env.STORE.getByName("methods").get("b").catch(String),
      noCount: await (async () => shardedClient(env.STORE, {}))().catch(codeOf),
      stub: await (async () => shardedClient(env.STORE.getByName("x"), { shards: 2 }))().catch(
        codeOf,
      ),
    };
  },
};

export default {
  async fetch(request, env) {
    const url = new URL(request.url);
    const [, name, second, ...rest] = url.pathname.split("/");
    if (name === "check") {
      const seen = CHECKS[second](env, Number(rest[0]));
      return Response.json(await seen.catch((error) => ({ failed: error.stack })));
    }
    url.pathname = `/${rest.join("/")}`;
    const store = storeOf(env, name, Number(second));
    const key = request.headers.get("shard-key");
    return (key === null ? store : store.shard(key)).fetch(new Request(url, request));
  },
};
