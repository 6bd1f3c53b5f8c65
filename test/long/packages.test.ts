/**
 * Runs Redis-based npm packages against a strict cluster whose members are killed. The packages use
 * their own clients, one for each member.
 */
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { fileURLToPath, pathToFileURL } from "node:url";
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from "vitest";
import { breadth } from "../breadth.ts";
import { startInProcess } from "../system/cluster/in-process.ts";
import { PartitionedCluster } from "../system/cluster/partitions.ts";
import { type Cluster, places, startCluster } from "../system/helpers/cluster-harness.ts";
import { startNode } from "../system/helpers/harness.ts";
import { requireFound } from "../system/helpers/programs.ts";
import { until } from "../system/helpers/until.ts";
import { leaderIndex } from "../system/strict/leads.ts";

const PACKAGES = fileURLToPath(new URL("../packages/redis-libraries/", import.meta.url));
const load = createRequire(`${PACKAGES}package.json`);

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ places: places(3), flags: ["--strict", "all"], keep: true });
  await cluster.ready();
});
afterAll(() => cluster?.stop());
beforeEach((context) => {
  const installed = existsSync(`${PACKAGES}node_modules`) || undefined;
  requireFound(
    context,
    installed,
    "packages are missing: npm ci --prefix test/packages/redis-libraries",
  );
});

const addressOf = (at: number) => ({ host: "127.0.0.1", port: cluster.members[at]!.port });
/** A client of ioredis for each member. */
function connectAll(): readonly Closing[] {
  const { Redis } = load("ioredis");
  const clients = cluster.members.map((_, at) => new Redis(addressOf(at)));
  onTestFinished(() => {
    for (const client of clients) client.disconnect();
  });
  return clients;
}

interface Closing {
  disconnect(): void;
  get(key: string): Promise<string | null>;
  set(key: string, value: string): Promise<unknown>;
}

/** The part of BullMQ's API that this test uses. */
interface Job {
  readonly id: string;
  readonly name: string;
  readonly attemptsMade: number;
  /** How often a worker has been given it. */
  readonly attemptsStarted: number;
}
interface Queue {
  add(name: string, data: object, options: object): Promise<Job>;
  addBulk(jobs: readonly object[]): Promise<Job[]>;
  getJob(id: string): Promise<Job>;
  getJobCounts(...states: string[]): Promise<Record<string, number>>;
}

it("BullMQ loses no job while members are killed, and runs none twice without a retry", async () => {
  const { Queue, Worker, FlowProducer } = load("bullmq");
  const closing: { close(): Promise<unknown> }[] = [];
  onTestFinished(async () => {
    await Promise.all(closing.map((one) => one.close()));
  });
  const open = <T extends object>(one: T): T => {
    closing.push(one as never);
    // Connections that break come back.
    (one as { on(name: string, listener: () => void): void }).on("error", () => {});
    return one;
  };
  const connectionOf = (at: number) => ({
    ...addressOf(at),
    maxRetriesPerRequest: null,
    // By default, BullMQ waits for seconds.
    retryStrategy: () => 50,
  });
  const queues: Queue[] = cluster.members.map((_, at) =>
    open(new Queue("work", { connection: connectionOf(at) })),
  );
  const flows = cluster.members.map((_, at) =>
    open(new FlowProducer({ connection: connectionOf(at) })),
  );
  const runs = new Map<string, number>();
  const work = async ({ id, name, attemptsMade }: Job) => {
    runs.set(id, (runs.get(id) ?? 0) + 1);
    if (name === "fails first" && attemptsMade === 0) throw new Error("not yet");
    await new Promise((resolve) => setTimeout(resolve, 2));
  };
  for (const at of cluster.members.keys()) {
    // Jobs whose worker has lost its member go to others soon.
    const soon = { lockDuration: 2000, stalledInterval: 500, maxStalledCount: 100 };
    const options = { connection: connectionOf(at), concurrency: 10, ...soon };
    open(new Worker("work", work, options));
  }

  const ids: string[] = [];
  /** Jobs of every kind through the clients of a member; one that is sent again has the same id. */
  const add = async (at: number) => {
    const jobId = () => {
      ids.push(`job-${ids.length}`);
      return ids.at(-1)!;
    };
    const job = (name: string, options: object = {}) => ({
      name,
      data: {},
      opts: { ...options, jobId: jobId() },
    });
    const plain = Array.from({ length: 20 }, () => job("plain"));
    const later = Array.from({ length: 10 }, (_, i) => job("later", { delay: i * 100 }));
    const again = Array.from({ length: 10 }, () =>
      job("fails first", { attempts: 9, backoff: 50 }),
    );
    await queues[at]!.addBulk([...plain, ...later, ...again]);
    for (let i = 0; i < 5; i++) {
      const children = [1, 2, 3].map(() => ({ ...job("child"), queueName: "work" }));
      await flows[at]!.add({ ...job("parent"), queueName: "work", children });
    }
  };
  const completed = async (at: number) => (await queues[at]!.getJobCounts("completed")).completed!;

  await add(0);
  const leader = await leaderIndex(cluster.members);
  for (const at of breadth([Math.max(leader, 0)], [0, 1, 2])) {
    const member = cluster.members[at]!;
    const other = (at + 1) % cluster.members.length;
    await member.kill();
    const before = await completed(other);
    await add(other);
    await until(async () => (await completed(other)) > before + 20);
    await member.start();
    await cluster.ready();
  }
  await until(
    async () => (await completed(0)) === ids.length,
    () => `${runs.size} of ${ids.length} jobs were begun`,
  );
  for (const id of ids) {
    const { name, attemptsStarted } = await queues[0]!.getJob(id);
    expect(runs.get(id)).toBeGreaterThan(name === "fails first" ? 1 : 0);
    expect(runs.get(id)).toBeLessThanOrEqual(attemptsStarted);
  }
});

it("BullMQ respects a queue's rate limit when its workers use different members", async () => {
  const { Queue, Worker } = load("bullmq");
  const queue = new Queue("limited", { connection: addressOf(0) });
  const begun: number[] = [];
  const work = async () => begun.push(performance.now());
  const limiter = { max: 5, duration: 200 };
  const workers = cluster.members.map(
    (_, at) => new Worker("limited", work, { connection: addressOf(at), limiter }),
  );
  onTestFinished(async () => {
    await Promise.all([queue, ...workers].map((one) => one.close()));
  });
  const addedAt = performance.now();
  await queue.addBulk(Array.from({ length: 20 }, () => ({ name: "job", data: {} })));
  await until(() => begun.length === 20);
  // The last five jobs wait for three periods of 200 ms. A slow machine only makes that longer.
  expect(begun.at(-1)! - addedAt).toBeGreaterThan(550);
});

it("redlock grants the lock to one client at a time", async () => {
  const Redlock = load("redlock");
  const clients = connectAll();
  const add = async (client: Closing) => {
    const redlock = new Redlock([client], { retryCount: 1000, retryDelay: 10 });
    for (let round = 0; round < 10; round++) {
      const lock = await redlock.lock("locks:count", 60_000);
      const value = Number(await client.get("count"));
      await client.set("count", String(value + 1));
      await lock.unlock();
    }
  };
  await Promise.all(clients.map(add));
  expect(await clients[0]!.get("count")).toBe("30");
});

it("rate-limiter-flexible counts the requests of all members", async () => {
  const { RateLimiterRedis } = load("rate-limiter-flexible");
  const limiters = connectAll().map(
    (storeClient) => new RateLimiterRedis({ storeClient, points: 10, duration: 600 }),
  );
  const calls = Array.from({ length: 30 }, (_, i) => limiters[i % 3].consume("somebody"));
  const ended = await Promise.allSettled(calls);
  expect(ended.filter(({ status }) => status === "fulfilled")).toHaveLength(10);
  const refused = ended.filter((one) => one.status === "rejected").map(({ reason }) => reason);
  expect(refused.every(({ remainingPoints }) => remainingPoints === 0)).toBe(true);
});

/** Starts an application that counts the visits of a session, and returns its URL. */
async function serveSessions(port: number): Promise<string> {
  const main = pathToFileURL(`${PACKAGES}node_modules/connect-redis/dist/connect-redis.js`);
  const { RedisStore } = await import(main.href);
  const client = await load("redis")
    .createClient({ socket: { host: "127.0.0.1", port } })
    .connect();
  const options = { secret: "a secret", resave: false, saveUninitialized: false };
  const withSession = load("express-session")({ ...options, store: new RedisStore({ client }) });
  type Request = IncomingMessage & {
    session: { visits?: number; destroy(done: () => void): void };
  };
  const server = createServer((request, response: ServerResponse) => {
    withSession(request, response, () => {
      const { session } = request as Request;
      if (request.url === "/") session.visits = (session.visits ?? 0) + 1;
      if (request.url === "/logout") session.destroy(() => response.end());
      else response.end(String(session.visits ?? 0));
    });
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(async () => {
    server.closeAllConnections();
    server.close();
    await client.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

it("express-session keeps a logout although another datacenter touches the session", async () => {
  const sites = [1, 2].map((n) => ({ datacenter: `dc${n}`, rack: `r${n}`, tokens: "0" }));
  const flags = ["--write-consistency", "dc_quorum", "--link-timeout-ms", "2000"];
  const ring = await PartitionedCluster.start(sites, flags, undefined, []);
  const urls = await Promise.all(ring.cluster.members.map(({ port }) => serveSessions(port)));
  const login = await fetch(urls[0]!);
  expect(await login.text()).toBe("1");
  const headers = { cookie: login.headers.get("set-cookie")!.split(";")[0]! };
  const visit = async (at: number, path: string) =>
    (await fetch(urls[at] + path, { headers })).text();
  await ring.cluster.equal();
  await ring.partition([0]);
  await visit(0, "logout");
  expect([await visit(0, "read"), await visit(1, "read")]).toEqual(["0", "1"]);
  await ring.heal();
  await ring.cluster.equal();
  expect([await visit(0, "read"), await visit(1, "read")]).toEqual(["0", "0"]);
});

it("express-session finds a session through every member", async () => {
  const urls = await Promise.all(cluster.members.map(({ port }) => serveSessions(port)));
  let cookie = "";
  for (const [at, url] of [...urls, ...urls].entries()) {
    const response = await fetch(url, { headers: { cookie } });
    expect(await response.text()).toBe(String(at + 1));
    cookie = response.headers.get("set-cookie")?.split(";")[0] ?? cookie;
  }
});

it("connect-redis on a ring never restores a session that is destroyed during a touch", async () => {
  const flags = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];
  const ring = await startInProcess({ places: places(3), flags });
  await ring.ready();
  const { createClient } = load("redis");
  const main = pathToFileURL(`${PACKAGES}node_modules/connect-redis/dist/connect-redis.js`);
  const { RedisStore } = await import(main.href);
  const [one, other] = await Promise.all(
    ring.members.slice(1).map(async ({ port }) => {
      const client = await createClient({ socket: { host: "127.0.0.1", port } }).connect();
      onTestFinished(() => client.close());
      return new RedisStore({ client });
    }),
  );
  const session = { cookie: { expires: new Date(Date.now() + 600_000) }, user: "ada" };
  const survivors: string[] = [];
  for (let n = 0; n < breadth(50, 200); n++) {
    const id = `logout${n}`;
    await one.set(id, session);
    await Promise.all([one.touch(id, session), other.destroy(id)]);
    if (await one.get(id)) survivors.push(id);
  }
  expect(survivors).toEqual([]);
});

// test/system/adapters/upstash-methods.test.ts runs every limiter.
it.each(breadth(["slidingWindow"], ["fixedWindow", "slidingWindow", "tokenBucket"]))(
  "@upstash/ratelimit counts over HTTP (%s)",
  async (limiter) => {
    const { Redis } = load("@upstash/redis");
    const { Ratelimit } = load("@upstash/ratelimit");
    const flags = ["--web-listen", "127.0.0.1:0", "--requirepass", "secret"];
    const node = await startNode({ flags });
    const [, url] = /web on (http:\S+?)[,.]? /.exec(node.stdout)!;
    const redis = new Redis({ url, token: "secret", enableTelemetry: false });
    const limit = new Ratelimit({
      redis,
      enableTelemetry: false,
      // The window is long enough not to reset during the test.
      limiter:
        limiter === "tokenBucket"
          ? Ratelimit.tokenBucket(3, "9999 d", 3)
          : Ratelimit[limiter](3, "9999 d"),
    });
    const passed: boolean[] = [];
    for (let call = 0; call < 5; call++) passed.push((await limit.limit("somebody")).success);
    expect(passed).toEqual([true, true, true, false, false]);
  },
);
