// Jobs of BullMQ, added and done: on redis-server, on a node alone, and on strict databases of three members, in turns.

import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import type { BenchOptions } from "./options.ts";
import type { Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import { withRing } from "./ring-servers.ts";
import type { Goal } from "./section.ts";
import { ask, type Server, withServers } from "./servers.ts";
import { leaderFirst, STRICT_RACKS } from "./strict-members.ts";

const PACKAGES = new URL("../../tools/packages/", import.meta.url);
const JOBS = 5000;
/** Jobs that are being added at a time, and that the worker has. */
const AT_A_TIME = 50;
/** Runs that are not counted: until then, runtimes still compile what runs often. */
const WARM_UPS = 3;

/** What is used of the package. */
interface BullMq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => { add(name: string, data: object): Promise<unknown>; close(): Promise<void> };
  readonly Worker: new (
    name: string,
    work: () => Promise<void>,
    options: object,
  ) => {
    on(event: "completed" | "error", listener: (error: unknown) => void): unknown;
    close(): Promise<void>;
  };
}

/** Jobs a second. */
type Rates = Readonly<Record<"added" | "done", number>>;

export interface JobRows {
  /** Name, peer, its rate, that of Ringlet, and the ratio. */
  readonly rows: readonly string[][];
  readonly goals: readonly Goal[];
  readonly method: string;
}

export async function bullMqRows(
  processes: Processes,
  { repetitions }: BenchOptions,
  say: (line: string) => void,
): Promise<JobRows> {
  if (!existsSync(new URL("node_modules", PACKAGES))) {
    return { rows: [], goals: [], method: "BullMQ is left out: npm ci --prefix tools/packages" };
  }
  say("programs: BullMQ");
  const bullMq = createRequire(new URL("package.json", PACKAGES))("bullmq") as BullMq;
  const shape = { racks: STRICT_RACKS, level: "dc_quorum", flags: ["--strict", "all"] };
  const [ofRedis, alone, strict] = await withServers(processes, (pair) =>
    withRing(processes, shape, async (members) => {
      const servers = [pair["redis-server"], pair.Ringlet, (await leaderFirst(members))[0]!];
      const runs = servers.map((): Rates[] => []);
      for (let run = -WARM_UPS; run < repetitions; run++) {
        for (const [at, server] of servers.entries()) {
          const rates = await addAndDo(bullMq, server);
          if (run >= 0) runs[at]!.push(rates);
        }
      }
      return runs;
    }),
  );
  const results = (["added", "done"] as const).flatMap((what) => [
    resultOf(`BullMQ, jobs ${what}, a node alone`, 1, what, ofRedis!, alone!),
    resultOf(`BullMQ, jobs ${what}, three strict members`, 0.7, what, ofRedis!, strict!),
  ]);
  return {
    rows: results.map(({ row }) => row),
    goals: results.map(({ goal }) => goal),
    method: `One process adds ${JOBS} jobs, ${AT_A_TIME} at a time. Then its worker does them, as many at a time.`,
  };
}

function resultOf(
  name: string,
  limit: number,
  what: keyof Rates,
  ofRedis: readonly Rates[],
  ofRinglet: readonly Rates[],
): { row: string[]; goal: Goal } {
  const [theirs, ours] = [ofRedis, ofRinglet].map((runs) => median(runs.map((run) => run[what])));
  const ratio = ours! / theirs!;
  const ratios = ofRinglet.map((run, at) => run[what] / ofRedis[at]![what]);
  const range = `${Math.min(...ratios).toFixed(2)} – ${Math.max(...ratios).toFixed(2)}`;
  const rates = [theirs!, ours!].map((rate) => (rate / 1000).toFixed(1));
  const value = ratio.toFixed(2);
  return {
    row: [name, "redis-server", ...rates, `**${value}** (${range})`],
    goal: { what: `${name}: over redis-server`, value, limit: `≥ ${limit}`, met: ratio >= limit },
  };
}

async function addAndDo({ Queue, Worker }: BullMq, { port }: Server): Promise<Rates> {
  await ask(port, "FLUSHALL");
  const connection = { host: "127.0.0.1", port };
  const queue = new Queue("bench", { connection, defaultJobOptions: { removeOnComplete: true } });
  let began = performance.now();
  let count = 0;
  const add = async (): Promise<void> => {
    while (count++ < JOBS) await queue.add("job", { count });
  };
  await Promise.all(Array.from({ length: AT_A_TIME }, add));
  const added = JOBS / ((performance.now() - began) / 1000);
  await queue.close();

  began = performance.now();
  count = 0;
  const worker = new Worker("bench", async () => {}, { connection, concurrency: AT_A_TIME });
  await new Promise<void>((resolve, reject) => {
    worker.on("completed", () => ++count === JOBS && resolve());
    worker.on("error", reject);
  });
  const done = JOBS / ((performance.now() - began) / 1000);
  await worker.close();
  return { added, done };
}
