// Moves connections in every state to another node: when an owner hands over to a standby, and when
// the process that holds a shared data directory exits.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis as Upstash } from "@upstash/redis";
import { Redis, type RedisOptions } from "ioredis";
import { createClient } from "redis";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { ioredisOptions, upstashRequester } from "../../../src/adapters/adapters.ts";
import type { JoinClusterOptions } from "../../../src/runtime/node/exports.ts";
import { expectRedisFields } from "../../redis-info.ts";
import { unfriendlyText } from "../../unfriendly-data.ts";
import { RawClient } from "../differential/raw-client.ts";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { until } from "../helpers/until.ts";

const { joinCluster }: typeof import("../../../src/runtime/node/exports.ts") = await import(
  join(import.meta.dirname, "../../../dist/lib/node.js")
);
const secret = "a secret of the test cluster";

async function start(options: JoinClusterOptions) {
  const instance = await joinCluster(orInMemory(options));
  onTestFinished(() => instance.close({ timeoutMs: 0 }).catch(() => {}));
  return instance;
}

async function inCluster(options: JoinClusterOptions): Promise<JoinClusterOptions[]> {
  const discover = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  return discover.map((dynListen, i) => {
    const bootstrap = i === 0 && { claim: () => true };
    return {
      ...options,
      discover: discover.slice(0, i + 1),
      dynListen,
      secret,
      bootstrap,
      replicas: 1,
    };
  });
}

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

it.for<[string, () => Promise<JoinClusterOptions[]>]>([
  [
    "a shared data directory",
    async () => Array(2).fill({ data: join(newFolder(), "d".repeat(99)) }),
  ],
  ["a ring", () => inCluster({})],
  ["strict databases", () => inCluster({ strict: "all", ...ELECTION })],
])("clients do not notice that the owner of %s stops", async ([, optionsOf]) => {
  const [first, second] = await optionsOf();
  const password = "password";
  const owner = await start({ ...first, requirepass: password });
  await owner.ready();
  const node = await start({ ...second, requirepass: password, listen: "127.0.0.1:0" });
  await node.ready();
  const troubles: unknown[] = [];
  const connect = (options: RedisOptions = ioredisOptions(node)) => {
    const client = new Redis(options as object);
    for (const event of ["error", "close"]) client.on(event, (why) => troubles.push([event, why]));
    onTestFinished(() => client.disconnect());
    return client;
  };

  const selected = connect({ ...node.address, password, db: 3, connectionName: "moved" });
  const large = unfriendlyText("large", 3_000_000);
  await selected.set("large", large);
  const digest = (await selected.script("LOAD", "return 42")) as string;
  const caching = createClient({ url: node.url, password, RESP: 3, clientSideCache: {} });
  await caching.on("error", (error) => troubles.push(error)).connect();
  onTestFinished(() => caching.destroy());
  expect(await caching.get("cached")).toBe(null);
  const stranger = createClient({ url: node.url, RESP: 2, disableClientInfo: true });
  await stranger.on("error", (error) => troubles.push(error)).connect();
  onTestFinished(() => stranger.destroy());
  const [inMulti, watching, subscriber, counter] = [connect(), connect(), connect(), connect()];
  await inMulti.multi({ pipeline: false });
  await inMulti.incr("queued");
  await watching.watch("watched");
  const messages: number[] = [];
  await subscriber.on("message", (_, text) => messages.push(Number(text))).subscribe("numbers");
  const blocked = connect();
  const popped = Promise.all([blocked.blpop("list", 600), blocked.incr("after")]);
  const read = node.execute(["XREAD", "BLOCK", 0, "STREAMS", "stream", "$"], { as: "text" });
  await expect.poll(() => counter.info("clients")).toContain("blocked_clients:2");
  expect(expectRedisFields(await counter.info())).toMatchObject({
    clients_in_timeout_table: "1",
    watching_clients: "1",
  });

  const counts: number[] = [];
  let isRunning = true;
  const counting = (async () => {
    while (isRunning) {
      counts.push(...(await Promise.all([1, 2, 3].map(() => counter.incr("counter")))));
      await node.execute(["PUBLISH", "numbers", counts.length / 3]);
      await sleep(1);
    }
  })();
  await owner.close();
  await node.set("cached", "new");
  await subscriber.ping();
  isRunning = false;
  await counting;

  const upTo = (length: number) => Array.from({ length }, (_, i) => i + 1);
  expect(counts).toEqual(upTo(counts.length));
  await expect.poll(() => messages).toEqual(upTo(counts.length / 3));
  expect(node.status()).toMatchObject({ role: "owner", isReady: true });
  expect((await selected.get("large")) === large).toBe(true);
  expect(await selected.client("GETNAME")).toBe("moved");
  expect(await selected.evalsha(digest, 0)).toBe(42);
  await expect.poll(() => caching.get("cached")).toBe("new");
  await expect(stranger.get("cached")).rejects.toThrow("NOAUTH");
  await inMulti.incr("queued");
  expect(await inMulti.call("EXEC")).toEqual([1, 2]);
  await node.set("watched", "changed");
  expect(await watching.multi().set("watched", "lost").exec()).toBe(null);
  expect(await node.get("after")).toBe(undefined);
  await new Upstash(upstashRequester(node)).rpush("list", "job");
  expect(await popped).toEqual([["list", "job"], 1]);
  await node.execute(["XADD", "stream", "1-1", "a", "b"]);
  expect(await read).toEqual(new Map([["stream", [["1-1", ["a", "b"]]]]]));
  expect((await node.health()).standbys).toBe(0);
  expect(troubles).toEqual([]);
});

describe("the processes of a standby", () => {
  type Instance = Awaited<ReturnType<typeof joinCluster>>;
  const owners: Instance[] = [];
  const standbys: Instance[] = [];
  let data: string;
  const statusAt = async (node: Instance) =>
    (await node.execute(["RINGLET", "GROUP", "STATUS", "strict"], { as: "text" })) as string[];
  const voters = async () => (await statusAt(owners[0]!)).filter((line) => /: votes/.test(line));
  // Only the leader knows the lag of the members.
  const atLeader = () =>
    Promise.all(standbys.map(async (node) => (await statusAt(node)).join().includes(", lag")));

  /** Transfers the leadership, and waits for longer than a standby does before it follows. */
  async function electAnother() {
    const [leader] = await statusAt(standbys[0]!);
    const names = (await voters()).map((line) => line.replace(/: votes.*/, ""));
    const next = names.find((name) => leader !== `leader: ${name}`)!;
    await standbys[1]!.execute(["RINGLET", "GROUP", "LEAD", next, "strict"]);
    await sleep(2500);
  }

  beforeAll(async () => {
    data = mkdtempSync(join(tmpdir(), "ringlet-"));
    const discover = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
    const optionsOf = (i: number): JoinClusterOptions => ({
      ...ELECTION,
      discover,
      dynListen: discover[i]!,
      secret,
      strict: "all",
      bootstrap: i === 0 && { claim: () => true },
    });
    owners.push(
      ...(await Promise.all([0, 1, 2].map((i) => joinCluster(orInMemory(optionsOf(i)))))),
    );
    await until(async () => (await voters()).length === 3);
    const shared = { ...optionsOf(3), data, listen: "127.0.0.1:0" };
    standbys.push(await joinCluster(orInMemory(shared)), await joinCluster(orInMemory(shared)));
    for (const standby of standbys) await standby.ready();
  });

  afterAll(async () => {
    for (const instance of [...owners, ...standbys].reverse()) {
      await instance.close({ timeoutMs: 0 }).catch(() => {});
    }
    rmSync(data, { recursive: true, force: true });
  });

  it("follow the Raft leader, but not while a cursor is open", async () => {
    await expect.poll(atLeader).toEqual([true, true]);
    const client = new Redis(ioredisOptions(standbys[1]!) as object);
    onTestFinished(() => client.disconnect());
    await client.call("FT.CREATE", "index", "SCHEMA", "n", "NUMERIC");
    for (const n of [1, 2, 3]) await client.hset(`key:${n}`, "n", n);
    const aggregate = ["index", "*", "LOAD", 1, "@n", "WITHCURSOR", "COUNT", 1];
    const [, cursor] = (await client.call("FT.AGGREGATE", ...aggregate)) as [unknown, number];
    await electAnother();
    await client.call("FT.CURSOR", "READ", "index", cursor);
    await client.call("FT.CURSOR", "DEL", "index", cursor);
    await expect.poll(atLeader).toEqual([true, true]);
    expect(await client.hget("key:1", "n")).toBe("1");
  });

  it("deliver the invalidations of CLIENT TRACKING REDIRECT across an election", async () => {
    await expect.poll(atLeader).toEqual([true, true]);
    const clients: Redis[] = [];
    const connect = (standby: Instance) => {
      const client = new Redis({ ...standby.address, protocol: 2, retryStrategy: () => null });
      clients.push(client);
      onTestFinished(() => client.disconnect());
      return client;
    };
    const track = async (standby: Instance, key: string) => {
      const client = connect(standby);
      expect(await client.client("TRACKING", "ON", "REDIRECT", id)).toBe("OK");
      expect(await client.get(key)).toBe(null);
    };
    const subscriber = connect(standbys[1]!);
    const id = await subscriber.client("ID");
    const invalidated: string[] = [];
    subscriber.on("messageBuffer", (_, keys) => invalidated.push(String(keys)));
    await subscriber.subscribe("__redis__:invalidate");
    await track(standbys[1]!, "before");

    await electAnother();
    await track(standbys[0]!, "after");
    for (const key of ["before", "after"]) await owners[0]!.set(key, "new");
    await expect.poll(() => invalidated.toSorted()).toEqual(["after", "before"]);

    for (const client of clients) client.disconnect();
    await expect.poll(atLeader).toEqual([true, true]);
  });
});

it("says what it is waiting for while discovery fails", async () => {
  const discover = () => Promise.reject(new Error("the registry is down"));
  const node = await start({ discover, secret, bootstrap: false, statsListen: "127.0.0.1:0" });
  await expect(node.ready({ timeoutMs: 1 })).rejects.toThrow("the registry is down");
  const probe = (path: string) => fetch(`http://127.0.0.1:${node.statsAddress!.port}${path}`);
  expect((await probe("/healthz")).status).toBe(200);
  const response = await probe("/readyz");
  expect([response.status, await response.text()]).toEqual([503, "the registry is down\n"]);
});

it("refuses to use the directory of a standalone node in a cluster", async () => {
  const data = newFolder();
  const standalone = await start({ data });
  await standalone.set("key", "value");
  await standalone.close();
  const [options] = await inCluster({ data });
  await expect(joinCluster(orInMemory(options!))).rejects.toMatchObject({ code: "DATA_FOREIGN" });
  expect(await (await start({ data })).get("key", { as: "text" })).toBe("value");
});

it.each<[object, string]>([
  [{ discover: undefined }, "a DNS name that resolves to all instances"],
  [{ discover: " " }, "it is empty"],
  [{ discover: "redis://user:password@host" }, "not a URL"],
  [{ bootstrap: undefined }, "false afterwards"],
  [{ bootstrap: true }, "{ expect }, { claim } or false"],
  [{ bootstrap: {} }, "either expect or claim"],
  [{ bootstrap: { expect: 3, claim: () => true } }, "either expect or claim"],
  [{ bootstrap: { expect: 0 } }, "bootstrap.expect"],
  [{ bootstrap: { expect: "3" } }, "bootstrap.expect"],
  [{ replaceAfterMs: 999 }, "replaceAfterMs"],
  [{ replicas: 0 }, "replicas"],
  [{ replicas: 1.5 }, "replicas"],
  [{ replicas: 10 }, "at most 9"],
  [{ strictShards: true }, "one process with all keys"],
  [{ secret: undefined }, "openssl rand"],
  [{ secret: "short" }, "16"],
  [{ discovery: "x" }, "use discover"],
  [{ rack: "a" }, "places the members itself"],
  [{ webListen: "127.0.0.1:0" }, "only Redis clients"],
])("explains what is wrong with %o", async (options, advice) => {
  const valid = { discover: () => [], dynListen: "127.0.0.1:0", secret, bootstrap: false as const };
  await expect(start({ ...valid, ...options })).rejects.toThrow(advice);
});

it("a standby with a password refuses clients while its owner has none", async () => {
  const [first, second] = await inCluster({});
  await (await start(first!)).ready();
  const standby = await start({ ...second, requirepass: "password", listen: "127.0.0.1:0" });
  await standby.ready();
  const client = await RawClient.connect(standby.address!);
  onTestFinished(() => client.close());
  expect(await client.send([["GET", "key"]])).toEqual([
    expect.stringMatching(/^-DENIED .*requirepass/),
  ]);
  expect(await standby.get("key")).toBeUndefined();
});
