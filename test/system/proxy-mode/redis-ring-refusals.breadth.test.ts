// Tests a ring in which one redis-server backend refuses commands for reasons of its own.
import { execFile } from "node:child_process";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Redis } from "ioredis";
import { expect, it } from "vitest";
import { type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { freePort } from "../helpers/other-servers.ts";
import { until } from "../helpers/until.ts";
import { becomeEqual, clientOf, type RedisRing, startRing } from "./redis-ring.ts";

/**
 * A value that was there before. A server that loads hears clients only after 1024 bytes, so none
 * is shorter.
 */
const OLD = "old ".repeat(300);

const run = promisify(execFile);

/** Makes a server refuse commands. Resolves to a function that undoes this. */
type Refusal = (server: Redis) => Promise<() => Promise<unknown>>;

/** Lets tests on this machine use DEBUG. */
const DEBUGGED = ["--enable-debug-command", "local"];

const REFUSALS: Readonly<Record<string, Refusal>> = {
  async MISCONF(server) {
    const [, folder] = (await server.config("GET", "dir")) as string[];
    await server.config("SET", "save", "3600 100000");
    // Nothing can be put in the place of a folder with something in it.
    const inTheWay = join(folder!, "dump.rdb");
    mkdirSync(join(inTheWay, "full"), { recursive: true });
    await save(server, "err");
    return async () => {
      rmSync(inTheWay, { recursive: true });
      await save(server, "ok");
    };
  },
  async OOM(server) {
    await server.config("SET", "maxmemory", "1000");
    return () => server.config("SET", "maxmemory", "0");
  },
  async READONLY(server) {
    await server.replicaof("127.0.0.1", await freePort());
    return () => server.replicaof("NO", "ONE");
  },
  async MASTERDOWN(server) {
    await server.config("SET", "replica-serve-stale-data", "no");
    await server.replicaof("127.0.0.1", await freePort());
    return () => server.replicaof("NO", "ONE");
  },
  async NOREPLICAS(server) {
    await server.config("SET", "min-replicas-to-write", "1");
    return () => server.config("SET", "min-replicas-to-write", "0");
  },
  async LOADING(server) {
    // It hears clients after each key, of which there are enough for as long as the test takes.
    await server.config("SET", "rdbcompression", "no");
    await server.config("SET", "loading-process-events-interval-bytes", "1024");
    await server.config("SET", "key-load-delay", "100000");
    const loaded = another(server).call("DEBUG", "RELOAD").catch(String);
    await refused(server, "LOADING");
    return async () => {
      await server.config("SET", "key-load-delay", "0");
      await server.config("SET", "rdbcompression", "yes");
      await loaded;
    };
  },
  async BUSY(server) {
    await server.config("SET", "busy-reply-threshold", "10");
    const running = another(server).eval("while true do end", 0).catch(String);
    await refused(server, "BUSY");
    return async () => {
      await server.script("KILL");
      await running;
    };
  },
  async NOPERM(server) {
    await server.call("ACL", "SETUSER", "default", "-@write");
    return () => server.call("ACL", "SETUSER", "default", "+@all");
  },
};

/** A second connection to a server, which ends with the test. */
const another = (server: Redis): Redis => clientOf({ port: server.options.port! });

/** Waits until a server answers a read with an error. */
async function refused(server: Redis, code: string): Promise<void> {
  const answers = new Set<string>();
  await until(
    async () => {
      const said = String(await server.get("nothing").catch(String));
      answers.add(said);
      return said.includes(`${code} `);
    },
    () => `no ${code} among the answers: ${[...answers].join("; ")}`,
  );
}

async function save(server: Redis, status: "ok" | "err"): Promise<void> {
  await until(async () => {
    await server.bgsave().catch(() => {});
    return (await server.info("persistence")).includes(`rdb_last_bgsave_status:${status}`);
  });
}

async function clientsOf({ members }: RedisRing): Promise<readonly Redis[]> {
  return members.map((member) => clientOf(member));
}

/** Gives the servers so much to load that it takes a minute, unless the test ends it. */
async function fill(client: Redis): Promise<void> {
  await client.mset(Array.from({ length: 600 }, (_, i) => [`old${i}`, OLD]).flat());
}

/** Runs a client workload on keys that start with `name`. */
async function work(client: Redis, name: string): Promise<void> {
  const key = (of: string) => `{${name}}:${of}`;
  expect(await client.set(key("a"), "1")).toBe("OK");
  expect(await client.get(key("a"))).toBe("1");
  expect(await client.incr(key("a"))).toBe(2);
  expect(await client.append(key("a"), "3")).toBe(2);
  expect(await client.mset(`${name}1`, "1", `${name}2`, "2")).toBe("OK");
  expect(await client.mget(`${name}1`, `${name}2`, "nothing")).toEqual(["1", "2", null]);
  expect(await client.rpush(key("list"), "x", "y", "z")).toBe(3);
  expect(await client.lpop(key("list"))).toBe("x");
  expect(await client.blpop(key("list"), 1)).toEqual([key("list"), "y"]);
  expect(await client.hset(key("hash"), "f", "1", "g", "2")).toBe(2);
  expect(await client.hdel(key("hash"), "f")).toBe(1);
  expect(await client.expire(key("hash"), 1000)).toBe(1);
  expect(await client.multi().set(key("b"), "1").incr(key("b")).get(key("b")).exec()).toEqual([
    [null, "OK"],
    [null, 2],
    [null, "2"],
  ]);
  await client.watch(key("b"));
  expect(await client.multi().incr(key("b")).exec()).toEqual([[null, 3]]);
  expect(await client.eval("return redis.call('INCRBY', KEYS[1], ARGV[1])", 1, key("b"), 4)).toBe(
    7,
  );
  expect(await client.wait(1, 0)).toBeGreaterThan(0);
  expect(await client.del(key("a"), `${name}2`)).toBe(2);
  expect(await client.exists(key("a"), `${name}1`)).toBe(1);
}

/** Waits until operators hear of the second server, and why, at its own node and at another one. */
async function tellsOf({ members }: RedisRing, code: string): Promise<void> {
  const [other, own] = members as [ClusterMember, ClusterMember];
  const told = new RegExp(`: ${code} `);
  await until(async () => (await own.status("/readyz")) === 503);
  expect(await own.page("/readyz")).toMatch(told);
  expect(await own.page("/metrics")).toContain(`ringlet_backend_refusing{reason="${code}"} 1`);
  for (const member of [own, other]) {
    await until(async () => told.test(JSON.parse(await member.page("/ring")).members[1].reason));
  }
  expect(await other.status("/readyz")).toBe(200);
  const { stdout } = await run("node", ["bin/ringlet.mjs", "status", "--stats", other.statsUrl]);
  const text = stdout.replaceAll(/\s+/g, " ");
  expect(text).toMatch(/1 of 3 backends is refusing commands\./);
  expect(text).toMatch(told);
}

for (const [code, refuse] of Object.entries(REFUSALS)) {
  it(`keeps serving while one backend replies -${code}, and then sends it the missed writes`, async (context) => {
    const ring = await startRing(context, "DC_QUORUM", places(3), DEBUGGED);
    const clients = await clientsOf(ring);
    await fill(clients[0]!);
    const end = await refuse(clientOf(ring.servers[1]!));
    for (const [i, client] of clients.entries()) await work(client, `${code}${i}`);
    await tellsOf(ring, code);
    expect(await clients[1]!.mget("old0", "old1")).toEqual([OLD, OLD]);
    await end();
    await becomeEqual(ring.servers);
    await ring.cluster.ready();
  });
}

it("replies LOADING while all backends are loading, and serves again afterwards", async (context) => {
  const ring = await startRing(context, "DC_ONE", places(2), DEBUGGED);
  const [client] = await clientsOf(ring);
  const loading = async () => (await client!.info("persistence")).match(/^loading:\d/m)![0];
  await fill(client!);
  await becomeEqual(ring.servers);
  expect(await loading()).toBe("loading:0");
  const ends = await Promise.all(ring.servers.map((server) => REFUSALS.LOADING!(clientOf(server))));
  await refused(client!, "LOADING");
  expect(await loading()).toBe("loading:1");
  for (const end of ends) await end();
  await until(async () => (await loading()) === "loading:0");
  await until(async () => (await client!.get("old0").catch(String)) === OLD);
});

it("replies LOADING if the nodes reconnect while all backends are loading", async (context) => {
  const ring = await startRing(context, "DC_ONE", places(2), DEBUGGED);
  const [client] = await clientsOf(ring);
  await fill(client!);
  await becomeEqual(ring.servers);
  const servers = ring.servers.map((server) => clientOf(server));
  await Promise.all(servers.map((server) => REFUSALS.LOADING!(server)));
  // A node that has lost its server uses it again when it has seen that no FLUSHALL was missed
  // there.
  await Promise.all(servers.map((server) => server.call("CLIENT", "KILL", "TYPE", "normal")));
  for (const member of ring.members) {
    const lines = ["is not responding.", "refuses commands"];
    await until(
      async () => lines.every((line) => member.log.includes(line)),
      () => member.log,
    );
  }
  await expect(client!.get("old0")).rejects.toThrow(/^LOADING /);
  await expect(client!.incr("number")).rejects.toThrow(/^LOADING /);
  for (const server of servers) await server.config("SET", "key-load-delay", "0");
  await until(async () => (await client!.get("old0").catch(String)) === OLD);
});
