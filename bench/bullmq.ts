// Measures how fast BullMQ adds and processes jobs. Alternates between redis-server with no
// replicas and with two, a standalone node, and a strict database with three members.

import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import type { BenchOptions } from "./options.ts";
import type { Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import { withRing } from "./ring-servers.ts";
import type { Goal } from "./section.ts";
import { ask, REPLICATED, type Server, withReplicatedRedis, withServers } from "./servers.ts";
import { leaderFirst, STRICT_RACKS } from "./strict-members.ts";

const PACKAGES = new URL("../../test/packages/redis-libraries/", import.meta.url);
const JOBS = 5000;
/** The concurrency for adding jobs and for the worker. */
const AT_A_TIME = 50;
/** Uncounted runs that give the JIT compiler time to optimize hot code. */
const WARM_UPS = 3;

/** The part of the BullMQ API that this benchmark uses. */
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

/** Jobs per second. */
type Rates = Readonly<Record<"added" | "done", number>>;

export interface JobRows {
  /** Each row has the name, the baseline server, its rate, Ringlet's rate, and the ratio. */
  readonly rows: readonly string[][];
  readonly goals: readonly Goal[];
  readonly method: string;
}

/** Returns undefined if the packages for tests are not installed. */
export function findBullMq(): BullMq | undefined {
  if (!existsSync(new URL("node_modules", PACKAGES))) return undefined;
  return createRequire(new URL("package.json", PACKAGES))("bullmq") as BullMq;
}

export async function bullMqRows(
  processes: Processes,
  { repetitions }: BenchOptions,
  say: (line: string) => void,
): Promise<JobRows> {
  const bullMq = findBullMq();
  if (bullMq === undefined) {
    return {
      rows: [],
      goals: [],
      method: "BullMQ was skipped. Run: npm ci --prefix test/packages/redis-libraries",
    };
  }
  say("programs: BullMQ");
  const shape = { racks: STRICT_RACKS, level: "dc_quorum", flags: ["--strict", "all"] };
  const [ofRedis, replicated, alone, strict] = await withServers(processes, (pair) =>
    withReplicatedRedis(processes, ([primary]) =>
      withRing(processes, shape, async (members) => {
        const [leader] = await leaderFirst(members);
        return inTurns(
          bullMq,
          [pair["redis-server"], primary!, pair.Ringlet, leader!],
          repetitions,
        );
      }),
    ),
  );
  const rows: string[][] = [];
  const goals: Goal[] = [];
  for (const what of ["added", "done"] as const) {
    const ofOne = `BullMQ, jobs ${what}, standalone node`;
    const ofThree = `BullMQ, jobs ${what}, three strict members`;
    for (const [name, ours, limit] of [
      [ofOne, alone!, 1],
      [ofThree, strict!, 0.7],
    ] as const) {
      const { cells, ratio } = compared(what, ofRedis!, ours);
      rows.push([name, "redis-server", ...cells]);
      const value = ratio.toFixed(2);
      goals.push({
        what: `${name}: over redis-server`,
        value,
        limit: `≥ ${limit}`,
        met: ratio >= limit,
      });
    }
    rows.push([ofThree, REPLICATED, ...compared(what, replicated!, strict!).cells]);
  }
  return {
    rows,
    goals,
    method: `One process adds ${JOBS} jobs, ${AT_A_TIME} at a time. Then its worker processes them with the same concurrency.`,
  };
}

/** Measures the servers alternately, and returns the runs of each server. */
async function inTurns(
  bullMq: BullMq,
  servers: readonly Server[],
  repetitions: number,
): Promise<Rates[][]> {
  const runs = servers.map((): Rates[] => []);
  for (let run = -WARM_UPS; run < repetitions; run++) {
    for (const [at, server] of servers.entries()) {
      const rates = await addAndDo(bullMq, server);
      if (run >= 0) runs[at]!.push(rates);
    }
  }
  return runs;
}

/** Returns the ratio of the median rates, and table cells with both rates and that ratio. */
function compared(
  what: keyof Rates,
  ofRedis: readonly Rates[],
  ofRinglet: readonly Rates[],
): { cells: string[]; ratio: number } {
  const [theirs, ours] = [ofRedis, ofRinglet].map((runs) => median(runs.map((run) => run[what])));
  const ratio = ours! / theirs!;
  const ratios = ofRinglet.map((run, at) => run[what] / ofRedis[at]![what]);
  const range = `${Math.min(...ratios).toFixed(2)} – ${Math.max(...ratios).toFixed(2)}`;
  const rates = [theirs!, ours!].map((rate) => (rate / 1000).toFixed(1));
  return { cells: [...rates, `**${ratio.toFixed(2)}** (${range})`], ratio };
}

export async function addAndDo(
  { Queue, Worker }: BullMq,
  { port }: Server,
  jobs = JOBS,
  concurrency = AT_A_TIME,
): Promise<Rates> {
  await ask(port, "FLUSHALL");
  const connection = { host: "127.0.0.1", port };
  const queue = new Queue("{bench}", { connection, defaultJobOptions: { removeOnComplete: true } });
  let began = performance.now();
  let count = 0;
  const add = async (): Promise<void> => {
    while (count++ < jobs) await queue.add("job", { count });
  };
  await Promise.all(Array.from({ length: concurrency }, add));
  const added = jobs / ((performance.now() - began) / 1000);
  await queue.close();

  began = performance.now();
  count = 0;
  const worker = new Worker("{bench}", async () => {}, { connection, concurrency });
  await new Promise<void>((resolve, reject) => {
    worker.on("completed", () => ++count === jobs && resolve());
    worker.on("error", reject);
  });
  const done = jobs / ((performance.now() - began) / 1000);
  await worker.close();
  return { added, done };
}
