// Runs Redis-based npm packages against the default ring, with clients at different members.
import { once } from "node:events";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { Server } from "socket.io";
import { io } from "socket.io-client";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { requirePackages } from "../../system/helpers/programs.ts";
import { until } from "../../system/helpers/until.ts";
import { useDefaultRing } from "./default-ring.ts";

const HOST = "127.0.0.1";
const MEMBERS = [0, 1, 2];

const ring = useDefaultRing();
let load: NodeJS.Require;
beforeEach((context) => {
  load = createRequire(`${requirePackages(context, "redis-libraries")}/package.json`);
});

const addressOf = (member: number) => ({ host: HOST, port: ring().members[member]!.port });
const upTo = (count: number) => Array.from({ length: count }, (_, i) => i);
const sorted = (numbers: readonly number[]) => numbers.toSorted((a, b) => a - b);

function connect(member: number) {
  const { Redis } = load("ioredis");
  const client = new Redis(addressOf(member));
  onTestFinished(() => client.disconnect());
  return client;
}

function closeLater<T extends { close(): unknown }>(resource: T): T {
  onTestFinished(async () => void (await resource.close()));
  return resource;
}

it("bee-queue runs each job once, and retries and delays jobs", async () => {
  const Queue = load("bee-queue");
  const producer = closeLater(new Queue("bee", { redis: addressOf(0), isWorker: false }));
  const results: number[] = [];
  producer.on("job succeeded", (_: string, result: number) => results.push(result));
  const runs: number[] = [];
  for (const member of [1, 2]) {
    const options = { redis: addressOf(member), activateDelayedJobs: true };
    const worker = closeLater(new Queue("bee", options));
    await worker.ready();
    worker.process(4, async ({ data: { n } }: { data: { n: number } }) => {
      const isFirstRun = !runs.includes(n);
      runs.push(n);
      if (n === 0 && isFirstRun) throw new Error("not yet");
      return n;
    });
  }
  await producer.ready();
  for (const n of upTo(50)) {
    const job = producer.createJob({ n }).retries(1);
    if (n === 1) job.delayUntil(Date.now() + 50);
    await job.save();
  }
  await until(() => results.length >= 50);
  expect(sorted(results)).toEqual(upTo(50));
  expect(sorted(runs)).toEqual([0, ...upTo(50)]);
  expect(await producer.checkHealth()).toMatchObject({ waiting: 0, active: 0, succeeded: 50 });
});

it("rate-limiter-flexible counts the requests of all members", async () => {
  const { RateLimiterRedis } = load("rate-limiter-flexible");
  const limiters = MEMBERS.map(
    (member) => new RateLimiterRedis({ storeClient: connect(member), points: 10, duration: 600 }),
  );
  const results = await Promise.allSettled(upTo(30).map((i) => limiters[i % 3].consume("user")));
  const allowed = results.filter((result) => result.status === "fulfilled");
  const refused = results.filter((result) => result.status === "rejected");
  expect(sorted(allowed.map(({ value }) => value.remainingPoints))).toEqual(upTo(10));
  expect(refused.map(({ reason }) => reason.remainingPoints)).toEqual(Array(20).fill(0));
});

it("redlock grants the lock to one client at a time", async () => {
  const Redlock = load("redlock");
  const increment = async (member: number) => {
    const client = connect(member);
    const redlock = new Redlock([client], { retryCount: 1000, retryDelay: 10, retryJitter: 5 });
    for (const _ of upTo(10)) {
      const lock = await redlock.lock("locks:count", 60_000);
      await client.set("count", Number(await client.get("count")) + 1);
      await lock.unlock();
    }
  };
  await Promise.all(MEMBERS.map(increment));
  expect(await connect(0).get("count")).toBe("30");
});

it("the Socket.IO streams adapter delivers events to another server in order", async () => {
  const { createAdapter } = load("@socket.io/redis-streams-adapter");
  const startServer = async (member: number) => {
    const http = createServer().listen(0, HOST);
    await once(http, "listening");
    const server = closeLater(new Server(http, { adapter: createAdapter(connect(member)) }));
    return { server, url: `http://${HOST}:${(http.address() as AddressInfo).port}` };
  };
  const [sender, receiver] = [await startServer(1), await startServer(2)];
  const client = closeLater(io(receiver.url, { transports: ["websocket"] }));
  const received: number[] = [];
  client.on("number", (n: number) => received.push(n));
  await until(async () => (await sender.server.fetchSockets()).length === 1);
  for (const n of upTo(50)) sender.server.emit("number", n);
  await until(() => received.length >= 50);
  expect(received).toEqual(upTo(50));
});

// The scripts of Bull and BullMQ build the names of job keys themselves.
it("Bull and BullMQ get an error that names the command for a strict database", async () => {
  const Bull = load("bull");
  const { Queue } = load("bullmq");
  const advice = /BullMQ.*`ringlet make-strict 1`(?!.*dc_one)/i;
  const bull = closeLater(new Bull("refused", { redis: addressOf(1) }));
  await expect(bull.add({})).rejects.toThrow(advice);
  const bullmq = closeLater(new Queue("refused-too", { connection: addressOf(2) }));
  await expect(bullmq.add("job", {})).rejects.toThrow(advice);
});

it("Bull and BullMQ run each job once at DC_ONE", async () => {
  await setLevel("dc_one");
  onTestFinished(() => setLevel("dc_quorum"));
  const Bull = load("bull");
  const { Queue, Worker } = load("bullmq");
  const runs: number[] = [];
  const work = async ({ data: { n } }: { data: { n: number } }) => void runs.push(n);
  for (const member of [1, 2]) {
    void closeLater(new Bull("bull", { redis: addressOf(member) })).process(work);
    closeLater(new Worker("bullmq", work, { connection: addressOf(member) }));
  }
  const bull = closeLater(new Bull("bull", { redis: addressOf(0) }));
  const bullmq = closeLater(new Queue("bullmq", { connection: addressOf(0) }));
  for (const n of upTo(20)) {
    const options = { delay: n === 0 ? 50 : 0 };
    await bull.add({ n }, options);
    await bullmq.add("job", { n: n + 20 }, options);
  }
  await until(async () => (await bull.getCompletedCount()) === 20);
  await until(async () => (await bullmq.getCompletedCount()) === 20);
  expect(sorted(runs)).toEqual(upTo(40));
});

/** Sets the consistency level of new connections on all members. */
async function setLevel(level: string): Promise<void> {
  const command = ["CONFIG", "SET", "read-consistency", level, "write-consistency", level];
  for (const member of ring().members) expect(await member.send(command)).toEqual(["+OK\r\n"]);
}
