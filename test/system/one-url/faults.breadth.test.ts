// Like faults.test.ts, with users at every member, and with faults of followers and during calls.
// Runs alone.
import { once } from "node:events";
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { LIBRARIES } from "../../../bench/client-failover/one-url/connections.ts";
import { FAULTS } from "../../../bench/client-failover/one-url/trial.ts";
import { BULLMQ } from "../../../bench/client-failover/settings.ts";
import { requirePackages } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";
import { expectNoProblems, startBalancedCluster } from "./balanced-cluster.ts";

const LOAD = { libraries: LIBRARIES, users: 3, pauseMs: 100 };

it.for(FAULTS)(
  "%s: clients recover, with no write undone and no job lost",
  { timeout: 600_000 },
  async (kind, context) => {
    requirePackages(context, "redis-libraries");
    const roles = ["leader", "follower"] as const;
    await expectNoProblems(
      await startBalancedCluster(context, LOAD),
      roles.flatMap((of) => [true, false].map((isBetweenCalls) => ({ kind, of, isBetweenCalls }))),
    );
  },
);

it("a subscriber and a blocked client stay connected through a long silence", async (context) => {
  const { url } = await startBalancedCluster(context, LOAD);
  const open = () => {
    const client = new Redis(url, { retryStrategy: null });
    onTestFinished(() => client.disconnect());
    return client;
  };
  const [subscriber, worker, sender] = [open(), open(), open()];
  await subscriber.subscribe("news");
  const popped = worker.brpop("jobs", 0);
  // This is longer than the usual idle timeouts of load balancers, and than `timeout client-fin`.
  await sleep(65_000);
  const heard = once(subscriber, "message");
  await sender.publish("news", "hello");
  await sender.lpush("jobs", "job");
  expect([await heard, await popped]).toEqual([
    ["news", "hello"],
    ["jobs", "job"],
  ]);
});

it("BullMQ adds and completes every job while each member in turn is frozen", async (context) => {
  const require = createRequire(join(requirePackages(context, "redis-libraries"), "package.json"));
  const { Queue, Worker } = require("bullmq");
  const { url, members } = await startBalancedCluster(context, LOAD);
  const options = { connection: { url, ...BULLMQ } };
  const completed = new Set<string>();
  const queue = new Queue("jobs", options).on("error", () => {});
  const worker = new Worker(
    "jobs",
    async ({ id }: { id: string }) => completed.add(id).size,
    options,
  );
  worker.on("error", () => {});
  try {
    let added = 0;
    const addJobs = async () => {
      for (const end = added + 20; added < end; added++) {
        await queue.add("job", {}, { jobId: `job-${added}` });
      }
      await expect.poll(() => completed.size, { timeout: 100_000 }).toBe(added);
    };
    await addJobs();
    for (const member of members) {
      await until(async () => (await queue.getActiveCount()) === 0);
      member.signal("SIGSTOP");
      await addJobs();
      member.signal("SIGCONT");
      await member.ready();
    }
  } finally {
    await worker.close(true);
    await queue.close();
  }
});
