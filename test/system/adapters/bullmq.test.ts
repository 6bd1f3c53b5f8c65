// BullMQ with ioredisOptions(), given the options or a client that was made from them.
import { once } from "node:events";
import { Redis } from "ioredis";
import { expect, it } from "vitest";
import { ioredisOptions } from "../../../src/adapters/node-adapters.ts";
import { loadPackage, startTarget } from "./nodes.ts";

interface Job {
  readonly name: string;
  readonly data: { readonly n: number };
  readonly attemptsMade: number;
  getChildrenValues(): Promise<Record<string, number>>;
}

async function work(job: Job): Promise<number> {
  if (job.name === "flaky" && job.attemptsMade === 0) throw new Error("try again");
  if (job.name !== "sum") return job.data.n * 2;
  return Object.values(await job.getChildrenValues()).reduce((sum, value) => sum + value);
}

it.for([
  ["in memory", "standalone", "options"],
  ["in memory", "standalone", "ioredis 6"],
  ["in memory", "strict", "options"],
  ["in memory", "strict", "ioredis 5"],
  ["over the network", "standalone", "options"],
  ["over the network", "strict", "ioredis 6"],
] as const)(
  "runs jobs and flows %s, on a %s node, given %s",
  async ([way, mode, given], context) => {
    const { Queue, Worker, QueueEvents, FlowProducer } = loadPackage(context, "bullmq");
    const { target } = await startTarget(way, mode === "strict" ? { strict: true } : {});
    const Client: typeof Redis = given === "ioredis 5" ? loadPackage(context, "ioredis") : Redis;
    const options = ioredisOptions(target);
    const client =
      given === "options"
        ? undefined
        : new Client(way === "in memory" ? options : { ...options, maxRetriesPerRequest: null });
    const connection = client ?? options;
    const queue = new Queue("numbers", { connection });
    const events = new QueueEvents("numbers", { connection });
    const flows = new FlowProducer({ connection });
    const worker = new Worker("numbers", work, { connection, concurrency: 2 });
    const all = [worker, events, flows, queue];
    const errors: unknown[] = [];
    for (const each of all) each.on("error", (error: unknown) => errors.push(error));
    await Promise.all([events.waitUntilReady(), once(worker, "ready")]);

    const children = [1, 2].map((n) => ({ name: "double", queueName: "numbers", data: { n } }));
    const jobs = [
      await queue.add("double", { n: 21 }),
      await queue.add("double", { n: 5 }, { delay: 20 }),
      await queue.add("flaky", { n: 4 }, { attempts: 2 }),
      (await flows.add({ name: "sum", queueName: "numbers", children })).job,
    ];
    const results = await Promise.all(jobs.map((job) => job.waitUntilFinished(events)));
    expect(results).toEqual([42, 10, 8, 6]);
    expect(await queue.getCompletedCount()).toBe(6);

    for (const each of all) await each.close();
    await client?.quit();
    expect(errors).toEqual([]);
  },
);
