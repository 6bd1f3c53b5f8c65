// Measures several systems under the same load, alternating between them so that changes in the
// speed of the machine affect all of them alike.

import type { BenchOptions } from "./options.ts";
import { threadsCpuMicroseconds } from "./process-figures.ts";
import type { Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import { KEYS, type Load, redisBenchmark } from "./redis-benchmark.ts";
import type { Server } from "./servers.ts";

export interface Side {
  readonly name: string;
  /** The server that clients connect to, followed by its replicas. */
  readonly servers: readonly Server[];
}

/** The commands per second, and each server's processor time per command in µs. */
export interface Result {
  readonly perSecond: number;
  readonly cpuUs: readonly number[];
}

/** Sends `count` commands to the first of `servers`, and measures all of them. */
async function measureOnce(
  processes: Processes,
  servers: readonly Server[],
  load: Load,
  count: number,
): Promise<Result> {
  const cpu = () => servers.map(({ pid }) => threadsCpuMicroseconds(pid));
  const before = cpu();
  const { perSecond } = await redisBenchmark(processes, servers[0]!.port, load, count);
  return { perSecond, cpuUs: cpu().map((after, i) => (after - before[i]!) / count) };
}

/** Returns the median result of each side by its name. */
export async function inTurns(
  processes: Processes,
  sides: readonly Side[],
  load: Load,
  { repetitions, runMs }: BenchOptions,
): Promise<ReadonlyMap<string, Result>> {
  const run = ({ servers }: Side, count: number) => measureOnce(processes, servers, load, count);
  const contenders: { side: Side; count: number; runs: Result[] }[] = [];
  for (const side of sides) {
    const { perSecond } = await run(side, WARM_UP[load.pipeline] ?? DEEP_WARM_UP);
    contenders.push({ side, count: Math.ceil((perSecond * runMs) / 1000), runs: [] });
  }
  for (let repetition = 0; repetition < repetitions; repetition++) {
    for (const { side, count, runs } of contenders) runs.push(await run(side, count));
  }
  return new Map(
    contenders.map(({ side, runs }) => [
      side.name,
      {
        perSecond: median(runs.map(({ perSecond }) => perSecond)),
        cpuUs: side.servers.map((_, at) => median(runs.map(({ cpuUs }) => cpuUs[at]!))),
      },
    ]),
  );
}

const WARM_UP: Readonly<Record<number, number>> = { 1: 30_000, 16: 300_000 };
const DEEP_WARM_UP = 600_000;
/** Pipeline depths and command counts that give the JIT compiler time to finish. */
const FIRST_WARM_UP = [
  [128, 1_000_000],
  [16, 1_500_000],
  [1, 150_000],
] as const;

/** Fills the keys and warms up the servers. `share` shortens the warm-up of slow configurations. */
export async function warmUp(
  processes: Processes,
  sides: readonly Side[],
  share = 1,
): Promise<void> {
  for (const { servers } of sides) {
    for (const [pipeline, count] of FIRST_WARM_UP) {
      const load = { command: "SET", pipeline, valueBytes: 3, keys: KEYS } as const;
      await redisBenchmark(processes, servers[0]!.port, load, count * share);
    }
  }
}
