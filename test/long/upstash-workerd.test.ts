// Upstash's packages, objectClient() and shardedClient() with Durable Objects in workerd.
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Redis } from "@upstash/redis";
import { SignJWT } from "jose";
import { afterAll, describe, expect, it, type TestContext } from "vitest";
import { WebSocket } from "ws";
import { loadPackage } from "../system/adapters/nodes.ts";
import { SCANNED, scanWithTypes, walk } from "../system/adapters/upstash-calls.ts";
import { LIMITS_SEEN } from "../system/adapters/upstash-limits.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import type { RingletProcess } from "../system/helpers/harness.ts";
import { until } from "../system/helpers/until.ts";
import { workerStarter } from "./package/workerd.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "ringlet-upstash-"));
const running = new Set<RingletProcess>();

async function stop(worker: RingletProcess): Promise<void> {
  worker.process.kill("SIGKILL");
  await worker.ended;
  running.delete(worker);
}

afterAll(async () => {
  await Promise.all([...running].map(stop));
  rmSync(folder, { recursive: true });
});

/** Copies a Worker next to the packages that it imports, and starts it. */
async function startWorker(context: TestContext, path: string, env = {}, main = "worker.mjs") {
  loadPackage(context, "@upstash/ratelimit");
  const project = mkdtempSync(join(folder, "project-"));
  for (const copied of [path, "test/system/adapters"]) {
    cpSync(join(root, copied), join(project, copied), { recursive: true });
  }
  mkdirSync(join(project, "node_modules"));
  symlinkSync(root, join(project, "node_modules/ringlet"));
  const packages = join(root, "test/packages/redis-libraries/node_modules/@upstash");
  symlinkSync(packages, join(project, "node_modules/@upstash"));
  const [port] = (await freePorts(1)) as [number];
  const script = join(project, path, main);
  const launch = await workerStarter(context, { script, port, folder: join(project, "out") }, env);
  const url = `http://127.0.0.1:${port}`;
  const start = async () => {
    const worker = launch();
    running.add(worker);
    const answers = () => fetch(`${url}/ready/0/ping`).then(Boolean, () => false);
    await until(answers, () => worker.stderr);
    return worker;
  };
  let worker = await start();
  const restart = async () => {
    await stop(worker);
    worker = await start();
  };
  return { url, restart };
}

let shared: ReturnType<typeof startWorker> | undefined;

/** Returns clients for a store of the shared Worker. 0 shards means an object without shards. */
async function open(context: TestContext, name: string, shards: number) {
  shared ??= startWorker(context, "test/smoke/worker-upstash");
  const { url: origin, restart } = await shared;
  const url = `${origin}/${name}/${shards}`;
  const send = (path: string, init: RequestInit = {}) =>
    fetch(url + path, { ...init, headers: { authorization: "Bearer secret", ...init.headers } });
  const post = async (path: string, body: unknown, headers = {}) => {
    const response = await send(path, { method: "POST", body: JSON.stringify(body), headers });
    return [response.status, await response.json()];
  };
  const check = async (path: string) => (await fetch(`${origin}/check/${path}`)).json();
  return { url, send, post, check, restart, redis: new Redis({ url, token: "secret" }) };
}

const error = (pattern: RegExp) => ({ error: expect.stringMatching(pattern) });
const KEYS = Array.from({ length: 300 }, (_, i) => `key:${i}`);

it("examples/worker-upstash limits visitors and serves the REST API", async (context) => {
  const { url } = await startWorker(context, "examples/worker-upstash", { TOKEN: "token" });
  const statuses: number[] = [];
  for (let i = 0; i < 6; i++) statuses.push((await fetch(`${url}/limited`)).status);
  expect(statuses).toEqual([200, 200, 200, 200, 200, 429]);
  expect(await new Redis({ url, token: "token" }).keys("*")).toEqual(["@upstash/ratelimit:local"]);
  await expect(new Redis({ url, token: "wrong" }).keys("*")).rejects.toThrow(/WRONGPASS/);
});

it("examples/worker-regions serves its pages and the REST API", async (context) => {
  const env = { TOKEN: "token" };
  const { url } = await startWorker(context, "examples/worker-regions", env, "worker.ts");
  await new Redis({ url, token: "token" }).set("motto", "Less is more");
  expect(await (await fetch(`${url}/motto`)).text()).toBe("Less is more\n");
  const visit = await fetch(`${url}/visit`, { method: "POST" });
  expect(await visit.text()).toBe("You are visitor 1.\n");
});

describe("one object", () => {
  it("runs every method and limiter, inside the Worker and over HTTP", async (context) => {
    const { redis, check } = await open(context, "outside", 0);
    expect(await check("upstash")).toEqual({
      differences: [],
      scanned: SCANNED,
      limits: LIMITS_SEEN,
    });
    expect(await walk(redis)).toEqual([]);
    expect(await scanWithTypes(redis)).toEqual(SCANNED);
    const replies = await Promise.all(KEYS.map((key) => redis.set(key, "x".repeat(10_000))));
    expect(new Set(replies)).toEqual(new Set(["OK"]));
  });

  it("cancels the blocking command of a Worker that has exited", async (context) => {
    const { redis, check } = await open(context, "left", 0);
    expect(await check("leave")).toBe("left");
    await expect.poll(() => redis.exec(["INFO", "clients"])).toContain("blocked_clients:0");
  });
});

it.for([0, 4])(
  "keeps error codes and signals over RPC, with %i shards",
  async (shards, context) => {
    const { check } = await open(context, "calls", 0);
    expect(await check(`calls/${shards}`)).toEqual({
      aborted: ["ABORTED", "enough"],
      left: 1,
      notSent: "NOT_SENT",
      unaborted: "text",
      thrown: "WRONGTYPE",
      nested: ["WRONGTYPE"],
      badJson: ["BAD_JSON", "text"],
      badSignal: "BAD_ARGUMENT",
      badValue: "BAD_ARGUMENT",
      conflict: "CONFLICT",
      isOwnError: true,
    });
  },
);

describe("shards", () => {
  it("run every method and limiter", async (context) => {
    const { redis, check } = await open(context, "together", 4);
    expect(await walk(redis)).toEqual([]);
    expect(await check("limits")).toEqual({
      spread: Array(4).fill([true, false, true]).flat(),
      tagged: LIMITS_SEEN,
    });
  });

  it("hold Bloom filters", async (context) => {
    const { post, redis } = await open(context, "filters", 4);
    for (const key of ["a", "b", "c"]) {
      expect(await post("/", ["BF.ADD", key, "ada"])).toEqual([200, { result: 1 }]);
      expect(await post("/", ["BF.MEXISTS", key, "ada", "bob"])).toEqual([200, { result: [1, 0] }]);
    }
    expect(await redis.del("a", "b", "c")).toBe(3);
  });

  it("have the methods of an object", async (context) => {
    const { check } = await open(context, "methods", 4);
    // The slots of the keys are 15495, 3300, 7365 and 7920.
    expect(await check("methods")).toEqual({
      copied: "3",
      counts: [1, 1, 2],
      values: [3, null, 4, 1],
      otherDatabase: 0,
      crossed: "CROSSSLOT",
      watched: "CROSSSLOT",
      deleted: 2,
      changed: "SHARDS_CHANGED",
      unsharded: expect.stringContaining("shards: 4"),
      noCount: "BAD_SETTING",
      stub: "BAD_SETTING",
    });
  });

  it("split commands and pipelines, and scan every key", async (context) => {
    const { redis, post, send } = await open(context, "split", 4);
    await redis.mset(Object.fromEntries(KEYS.map((key, i) => [key, i])));
    expect(await redis.mget(...KEYS, "missing")).toEqual([...KEYS.keys(), null]);
    expect(await Promise.all(KEYS.map((key) => redis.incr(key)))).toEqual(
      KEYS.map((_, i) => i + 1),
    );
    expect([await redis.dbsize(), await redis.exists(...KEYS, KEYS[0]!)]).toEqual([300, 301]);
    expect((await redis.keys("key:*")).sort()).toEqual(KEYS.toSorted());
    const scanned = new Set<string>();
    let cursor = "0";
    do {
      const [next, found] = await redis.scan(cursor, { count: 20, withType: true });
      for (const { key, type } of found) scanned.add(`${key} ${type}`);
      cursor = next;
    } while (cursor !== "0");
    expect(scanned).toEqual(new Set(KEYS.map((key) => `${key} string`)));

    const large = "9007199254740993";
    const pipeline = [["SELECT", 1], ["MSET", "a", large, "b", 2], ["INCR", "a"], ["DBSIZE"]];
    const replies = await send("/pipeline", { method: "POST", body: JSON.stringify(pipeline) });
    expect(await replies.text()).toBe(
      '[{"result":"OK"},{"result":"OK"},{"result":9007199254740994},{"result":2}]',
    );
    await send("/mset/a/%ff/b", { method: "POST", body: new Uint8Array([254]) });
    const encoded = await send("/mget/a/b", { headers: { "upstash-encoding": "base64" } });
    expect(await encoded.json()).toEqual({ result: ["/w==", "/g=="] });
    expect(await post("/", ["MSET", "a", 1, "b"])).toEqual([400, error(/wrong number/)]);
    expect(await post("/", ["SCAN", "x"])).toEqual([400, error(/invalid cursor/)]);
    expect(await post("/", {})).toEqual([400, error(/the body must be/)]);
    await redis.json.mset(...KEYS.map((key, n) => ({ key: `j${key}`, path: "$", value: { n } })));
    const documents = KEYS.map((key) => `j${key}`);
    expect(await redis.json.mget(documents, "$.n")).toEqual(KEYS.map((_, n) => [n]));
    expect([await redis.flushall(), await redis.randomkey()]).toEqual(["OK", null]);
  });

  it("refuse keys of different slots, and run nothing of such a command", async (context) => {
    const { post } = await open(context, "crossed", 4);
    const crossed = error(/^CROSSSLOT/);
    for (const command of [
      ["MSETNX", "a", 1, "b", 2],
      ["EVAL", "return 1", 2, "a", "b"],
      ["ZUNIONSTORE", "a", 1, "b"],
      ["XREAD", "STREAMS", "a", "b", 0, 0],
      ["SORT", "a", "BY", "weight:*"],
    ]) {
      expect(await post("/", command)).toEqual([400, crossed]);
    }
    const writes = [
      ["INCR", "a"],
      ["INCR", "b"],
    ];
    expect(await post("/multi-exec", writes)).toEqual([400, crossed]);
    expect(await post("/multi-exec", [["FLUSHALL"]])).toEqual([400, crossed]);
    expect(await post("/pipeline", [["MULTI"], ...writes, ["EXEC"]])).toEqual([400, crossed]);
    expect(await post("/pipeline", [["RENAME", "a", "b"], ...writes])).toEqual([
      200,
      [crossed, { result: 1 }, { result: 1 }],
    ]);
    expect(await post("/", ["SORT", "{a}list", "BY", "{a}:*"])).toEqual([200, { result: [] }]);
  });

  it("check the password and the origin on every shard", async (context) => {
    const { url, post, send, redis } = await open(context, "guarded", 4);
    await redis.mset({ a: 1, b: 2 });
    const commands = [["GET", "a"], ["DEL", "a", "b"], ["FLUSHALL"], ["RENAME", "a", "b"]];
    for (const authorization of ["", "Bearer wrong"]) {
      for (const command of commands) {
        expect(await post("/", command, { authorization })).toEqual([
          401,
          error(/^(NOAUTH|WRONGPASS)/),
        ]);
      }
      expect((await send("/subscribe/news", { headers: { authorization } })).status).toBe(401);
    }
    expect(await post("/pipeline", commands, { authorization: "" })).toEqual([
      200,
      commands.map(() => error(/^NOAUTH/)),
    ]);
    expect((await send("/flushall", { headers: { referer: "https://example.org/" } })).status).toBe(
      403,
    );
    expect(await (await fetch(`${url}/mget/a/b?_token=secret`)).json()).toEqual({
      result: ["1", "2"],
    });
  });

  it("check a ticket on every shard, and say if a command has run on some", async (context) => {
    const { post, redis } = await open(context, "tickets", 4);
    const ticket = await new SignJWT({ ringlet: { read: ["a"], write: ["a"] } })
      .setProtectedHeader({ alg: "HS256" })
      .setExpirationTime("1h")
      .sign(Buffer.from("0123456789abcdef".repeat(4)));
    const commands = [["MSET", "a", 1, "b", 2], ["GET", "b"], ["FLUSHALL"]];
    expect(await post("/pipeline", commands, { authorization: `Bearer ${ticket}` })).toEqual([
      200,
      [error(/^NOPERM.*failed on 1 of 2 shards/), error(/^NOPERM/), error(/^NOPERM/)],
    ]);
    expect(await redis.mget("a", "b")).toEqual([1, null]);
  });

  it("apply a change of ACL users on every shard", async (context) => {
    const { post, restart } = await open(context, "users", 4);
    const as = (token: string) => ({ authorization: `Bearer ${token}` });
    const keys = KEYS.slice(0, 20);
    const countWrites = async (token: string) => {
      const replies = await Promise.all(keys.map((key) => post("/", ["SET", key, 1], as(token))));
      return replies.filter(([status]) => status === 200).length;
    };
    const ok = [200, { result: "OK" }];
    expect(await post("/", ["ACL", "SETUSER", "shop", "on", ">pw", "~*", "+@all"])).toEqual(ok);
    expect(await countWrites("shop:pw")).toBe(20);
    expect(await post("/multi-exec", [["ACL", "DELUSER", "shop"]])).toEqual([
      400,
      error(/^CROSSSLOT.*ACL DELUSER runs on all shards/),
    ]);
    expect(await post("/pipeline", [["acl", "deluser", "shop"]])).toEqual([200, [{ result: 1 }]]);
    expect(await post("/", ["ACL", "SETUSER", "default", "resetpass", ">new"])).toEqual(ok);
    await restart();
    expect(await Promise.all(["shop:pw", "secret", "new"].map(countWrites))).toEqual([0, 0, 20]);
  });

  it("report a change that only some shards made, and list the users of all", async (context) => {
    const { post } = await open(context, "partial", 4);
    const admin = ["ACL", "SETUSER", "admin", "on", ">pw", "+@all"];
    await post("/", admin, { "shard-key": "a" });
    expect(await post("/", ["ACL", "SETUSER", "x"], { authorization: "Bearer admin:pw" })).toEqual([
      401,
      error(/^WRONGPASS.*failed on 3 of 4 shards.*repeat a change of users/),
    ]);
    const [, { result }] = await post("/", ["ACL", "USERS"]);
    expect(result.sort()).toEqual(["admin", "default", "x"]);
    expect(await post("/", ["ACL", "DELUSER", "admin", "x"])).toEqual([200, { result: 2 }]);
    expect(await post("/", ["ACL", "USERS"])).toEqual([200, { result: ["default"] }]);
  });

  it("refuse a body above the limit whose length is not declared", async (context) => {
    for (const shards of [0, 4]) {
      const { send } = await open(context, shards === 0 ? "outside" : "tickets", shards);
      const body = new Blob([new Uint8Array(2 ** 24 + 1)]).stream();
      const response = await send("/set/a", {
        method: "POST",
        body,
        duplex: "half",
      } as RequestInit);
      expect([response.status, await response.json()]).toEqual([413, error(/nothing was run/)]);
    }
  });

  it("parse a body with very many values only for a client that may use all keys", async (context) => {
    const dense = ["EXISTS", ...new Array<number>(530_000).fill(1)];
    const ticket = await new SignJWT({ ringlet: { read: ["1"] } })
      .setProtectedHeader({ alg: "HS256" })
      .setExpirationTime("1h")
      .sign(Buffer.from("0123456789abcdef".repeat(4)));
    const tooMany = [413, error(/nothing was run.*524288 JSON values/)];
    const single = await open(context, "dense", 0);
    expect(await single.post("/", dense, { authorization: `Bearer ${ticket}` })).toEqual(tooMany);
    // The body is not valid, so a node that had parsed it would answer with status 400.
    expect(await single.post("/", [...dense, null], { authorization: "" })).toEqual([
      401,
      error(/^NOAUTH/),
    ]);
    expect(await single.post("/", dense)).toEqual([200, { result: 0 }]);
    const sharded = await open(context, "dense-shards", 4);
    expect(await sharded.post("/", dense)).toEqual(tooMany);
    expect(await sharded.post("/pipeline", new Array(70_000).fill(["DBSIZE"]))).toEqual([
      413,
      error(/nothing was run.*262144 commands/),
    ]);
    const commas = `"${",".repeat(2 ** 20 + 1)}`;
    expect(await sharded.post("/", ["SET", "a", commas])).toEqual([200, { result: "OK" }]);
    expect((await sharded.send("/set/a", { method: "POST", body: commas.slice(1) })).status).toBe(
      200,
    );
  });

  it("deliver the messages of every shard once, and accept WebSockets per shard", async (context) => {
    const { url, redis } = await open(context, "messages", 4);
    const subscriber = redis.subscribe("news");
    const seen: unknown[] = [];
    subscriber.on("subscribe", (count) => seen.push(count));
    subscriber.on("message", ({ message }) => seen.push(message));
    await expect.poll(() => seen).toEqual([1]);
    expect(await redis.publish("news", "plain")).toBe(1);
    await expect.poll(() => seen).toEqual([1, "plain"]);
    await redis.eval("return redis.call('PUBLISH', 'news', 'script')", ["a"], []);
    await expect.poll(() => seen).toEqual([1, "plain", "script"]);
    await subscriber.unsubscribe();
    await expect.poll(() => redis.publish("news", "anyone?")).toBe(0);

    const connect = (headers: Record<string, string>) =>
      new Promise((resolve) => {
        const socket = new WebSocket(`${url}/client`, { headers });
        socket.on("open", () => socket.send(Buffer.from("AUTH secret\r\n")));
        socket.on("error", ({ message }) => resolve(message));
        socket.on("message", (reply) => {
          resolve(String(reply));
          socket.terminate();
        });
      });
    expect(await connect({})).toMatch(/400/);
    expect(await connect({ "shard-key": "a" })).toBe("+OK\r\n");
  });

  it("refuse another number of shards, also after a restart", async (context) => {
    const { redis, restart } = await open(context, "fixed", 2);
    await redis.mset({ a: 1, b: 2 });
    await (await open(context, "single", 0)).redis.set("a", 1);
    await restart();
    const refused = [409, error(/^SHARDS_CHANGED/)];
    for (const shards of [0, 1, 3, 8]) {
      const { post } = await open(context, "fixed", shards);
      for (const command of [
        ["GET", "a"],
        ["SET", "b", 0],
        ["MGET", "a", "b"],
      ]) {
        expect(await post("/", command)).toEqual(refused);
      }
    }
    expect(await redis.mget("a", "b")).toEqual([1, 2]);
    expect(await (await open(context, "single", 4)).post("/", ["GET", "a"])).toEqual(refused);
    expect(await (await open(context, "single", 1)).redis.get("a")).toBe(1);
  });
});
