// Strict shards with data directories, while whole racks are killed and restarted.
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { loadPackage } from "../adapters/nodes.ts";
import { restartHere } from "../cluster/in-process.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { Pace } from "../helpers/pace.ts";
import { until } from "../helpers/until.ts";
import { slotOf, slotsAt, startSharded, untilLeads } from "./sharded-cluster.ts";

const HOST = "127.0.0.1";
const ignore = () => {};

it("BullMQ with eight queues on two shards loses no job when a rack is killed", async (context) => {
  const { Queue, Worker } = loadPackage(context, "bullmq");
  const { Cluster } = loadPackage(context, "ioredis");
  const folder = testDirectory();
  const cluster = await startSharded({
    processes: breadth([0, 1], [0, 1, 2, 3, 4, 5]),
    flagsOf: (i) => ["--data", join(folder, String(i))],
  });
  const { members } = cluster;
  const connection = new Cluster(
    members.map(({ port }) => ({ host: HOST, port })),
    { redisOptions: { maxRetriesPerRequest: null } },
  );
  connection.on("error", ignore);
  const names = Array.from({ length: 8 }, (_, index) => `{queue${index}}`);
  expect(new Set(names.map((name) => slotOf(name) >> 13))).toEqual(new Set([0, 1]));

  const added = new Set<string>();
  const done = new Set<string>();
  const work = async ({ data }: { data: string }) => void done.add(data);
  // A job whose reply was lost with a leader is found again as a stalled job.
  const options = { connection, lockDuration: 2000, stalledInterval: 500, maxStalledCount: 100 };
  const workers = names.map((name) => new Worker(name, work, { ...options, drainDelay: 1 }));
  const queues = names.map((name) => new Queue(name, { connection }));
  for (const each of [...workers, ...queues]) each.on("error", ignore);
  onTestFinished(async () => {
    await Promise.all(workers.map((worker) => worker.close(true)));
    connection.disconnect();
  });
  const pace = new Pace(200);
  let isAdding = true;
  // After a failure, a loop on a closed connection would never yield.
  onTestFinished(() => {
    isAdding = false;
  });
  const counts = names.map(() => 0);
  const adding = queues.map(async (queue, index) => {
    for (let number = 0; isAdding; number++) {
      await pace.next();
      const job = `${queue.name} ${number}`;
      if ((await queue.add("job", job).catch(ignore)) === undefined) continue;
      added.add(job);
      counts[index]!++;
    }
  });
  const addMore = async () => {
    const before = [...counts];
    await until(
      () => counts.every((count, index) => count >= before[index]! + breadth(10, 100)),
      () => `too few jobs were added: the queues went from ${before} to ${counts}`,
    );
  };

  // The first rack leads shard 0, and the second rack leads shard 1.
  for (let rack = 0; rack < breadth(1, 3); rack++) {
    const killed = members.slice(rack * 2, rack * 2 + 2);
    await addMore();
    await Promise.all(killed.map((member) => member.kill()));
    await addMore();
    const survivor = members.find(({ runs }) => runs)!;
    const listed = (await slotsAt(survivor)).flatMap(({ ports }) => ports);
    expect(listed.toSorted()).toEqual(members.flatMap((one) => (one.runs ? one.port : [])).sort());
    await pace.slowDuring(async () => {
      await restartHere(...killed);
      await cluster.ready();
      await untilLeads(members[0]!);
      await untilLeads(members[3]!);
    });
  }
  await addMore();
  isAdding = false;
  await Promise.all(adding);
  await expect.poll(() => [...added].filter((job) => !done.has(job))).toEqual([]);
});
