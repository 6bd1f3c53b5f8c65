// Compares two systems under the same load. Both run all the time, and each is measured in turn
// while the other is idle.

import type { BenchOptions } from "./options.ts";
import { cpuMicroseconds } from "./process-figures.ts";
import type { Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import { KEYS, type Load, type Measured, redisBenchmark } from "./redis-benchmark.ts";
import { type Goal, goalCell } from "./section.ts";
import type { Server } from "./servers.ts";

/** The servers of one system under test. */
export interface Side {
  /** The server that redis-benchmark connects to. */
  readonly server: Server;
  /** Its replicas or backends. */
  readonly others: readonly Server[];
}

export interface Run extends Measured {
  /** CPU time per command in µs, for the server followed by the others. */
  readonly cpuUs: readonly number[];
}

export type CellLoad = Omit<Load, "keys">;

/** The runs of redis-server, and of the system that is compared with it. */
export interface Comparison {
  readonly redis: readonly Run[];
  readonly ringlet: readonly Run[];
}

/**
 * The size of the first, uncounted run. It warms up the server and estimates how many commands fill
 * a run of the requested duration.
 */
const WARM_UP_BYTES = 256 * 1024 * 1024;
const WARM_UP_COMMANDS: Readonly<Record<number, number>> = { 1: 30_000, 16: 300_000 };
const WARM_UP_COMMANDS_DEEP = 600_000;

/** Runs the load `options.repetitions` times on each side, after one uncounted run. */
export async function compare(
  processes: Processes,
  sides: { readonly redis: Side; readonly ringlet: Side },
  load: CellLoad,
  options: Pick<BenchOptions, "repetitions" | "runMs">,
  keys = KEYS,
): Promise<Comparison> {
  const run = async ({ server, others }: Side, count: number): Promise<Run> => {
    const cpu = () => [server, ...others].map(({ pid }) => cpuMicroseconds(pid));
    const before = cpu();
    const measured = await redisBenchmark(processes, server.port, { ...load, keys }, count);
    const cpuUs = cpu().map((after, i) => (after - before[i]!) / count);
    return { ...measured, cpuUs };
  };
  const countFor = async (side: Side) => {
    const { perSecond } = await run(side, warmUpCommands(load));
    return Math.ceil((perSecond * options.runMs) / 1000);
  };
  const contenders = [
    { side: sides.redis, count: await countFor(sides.redis), runs: [] as Run[] },
    { side: sides.ringlet, count: await countFor(sides.ringlet), runs: [] as Run[] },
  ] as const;
  for (let repetition = 0; repetition < options.repetitions; repetition++) {
    const order = repetition % 2 === 0 ? contenders : contenders.toReversed();
    for (const { side, count, runs } of order) runs.push(await run(side, count));
  }
  return { redis: contenders[0].runs, ringlet: contenders[1].runs };
}

function warmUpCommands({ pipeline, valueBytes }: CellLoad): number {
  const wanted = WARM_UP_COMMANDS[pipeline] ?? WARM_UP_COMMANDS_DEEP;
  return Math.min(wanted, Math.ceil(WARM_UP_BYTES / (valueBytes + 64)));
}

/** Returns Ringlet's median throughput divided by that of redis-server. */
export function ratioOf({ redis, ringlet }: Comparison): number {
  return middle(ringlet, rate) / middle(redis, rate);
}

/** Formats the lowest and highest ratio among the repetitions. */
export function rangeCell({ redis, ringlet }: Comparison): string {
  const ratios = ringlet.map((run, i) => rate(run) / rate(redis[i]!));
  return `${Math.min(...ratios).toFixed(2)} – ${Math.max(...ratios).toFixed(2)}`;
}

/**
 * Returns the goal that the ratio is at least `limit`, or undefined if there is no limit. If
 * `comparison` is undefined, `none` explains why there is no result.
 */
export function goalOf(
  what: string,
  limit: number | undefined,
  comparison: Comparison | undefined,
  none = "-",
): Goal | undefined {
  if (limit === undefined) return undefined;
  const ratio = comparison === undefined ? Number.NaN : ratioOf(comparison);
  return {
    what,
    value: comparison === undefined ? none : ratio.toFixed(2),
    limit: `≥ ${limit}`,
    met: ratio >= limit,
  };
}

/**
 * Returns the cells that every comparison table has: both throughputs, the ratio, the goal, the
 * range of ratios, and both latencies.
 */
export function ratioCells(comparison: Comparison, goal: Goal | undefined): string[] {
  const { redis, ringlet } = comparison;
  return [
    rateCell(redis),
    rateCell(ringlet),
    ratioOf(comparison).toFixed(2),
    goalCell(goal),
    rangeCell(comparison),
    ...[redis, ringlet].map(latencyCell),
  ];
}

/** Formats the median rate in thousands of commands per second. */
export function rateCell(runs: readonly Run[]): string {
  const perSecond = middle(runs, rate);
  return (perSecond / 1000).toFixed(perSecond < 1e6 ? 1 : 0);
}

/** Formats the p50 and p99 latency in ms. */
function latencyCell(runs: readonly Run[]): string {
  return `${middle(runs, ({ p50Ms }) => p50Ms).toFixed(2)} / ${middle(runs, ({ p99Ms }) => p99Ms).toFixed(2)}`;
}

/** Formats the CPU time per command of one process, in µs. */
export function cpuCell(runs: readonly Run[], process = 0): string {
  return orDash(
    middle(runs, ({ cpuUs }) => cpuUs[process]!),
    (us) => us.toFixed(2),
  );
}

/** Formats the utilization of one process, as a percentage of one core. */
export function busyCell(runs: readonly Run[], process = 0): string {
  return orDash(
    middle(runs, ({ cpuUs, perSecond }) => (cpuUs[process]! * perSecond) / 1e6),
    (share) => `${(share * 100).toFixed(0)} %`,
  );
}

function rate({ perSecond }: Run): number {
  return perSecond;
}

function middle(runs: readonly Run[], counter: (run: Run) => number): number {
  return median(runs.map(counter));
}

function orDash(value: number, format: (value: number) => string): string {
  return Number.isNaN(value) ? "-" : format(value);
}
