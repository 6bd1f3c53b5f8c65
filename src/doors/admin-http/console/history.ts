// Samples the node's metrics for the console's charts, so that a page that has just been opened
// shows the last 15 minutes.

import { LATENCY_BOUNDS_SECONDS } from "../../../base/histogram.ts";
import type { MetricRegistry } from "../../../base/metrics.ts";
import type { Runtime } from "../../../base/runtime.ts";
import { bucketTotalsOf, totalOf } from "../../metrics/totals.ts";

export const HISTORY_MS = 15 * 60_000;
export const SAMPLE_INTERVAL_MS = 2000;

/** The median and the 99th percentile in seconds, or null if nothing was measured. */
export type Percentiles = readonly [p50: number, p99: number] | null;

/** The statistics of one interval. A latency is omitted if the node has no such histogram. */
export interface HistorySample {
  /** The end of the interval, in ms since the Unix epoch. */
  readonly at: number;
  readonly commandsPerSecond: number;
  readonly usedBytes: number;
  readonly residentBytes: number;
  /** The duration of commands. */
  readonly commandLatency?: Percentiles | undefined;
  /** The time that requests waited for other members. */
  readonly replicaLatency?: Percentiles | undefined;
}

type Clock = Pick<Runtime, "now" | "monotonic">;

export class History {
  readonly #metrics: MetricRegistry;
  readonly #clock: Clock;
  readonly #samples: HistorySample[] = [];
  #last: Counters;

  constructor(metrics: MetricRegistry, clock: Clock) {
    this.#metrics = metrics;
    this.#clock = clock;
    this.#last = this.#readCounters();
  }

  /** The samples, oldest first. */
  get samples(): readonly HistorySample[] {
    return this.#samples;
  }

  /** The time until the next sample is due, in ms. */
  get msUntilSample(): number {
    return this.#last.monotonic + SAMPLE_INTERVAL_MS - this.#clock.monotonic();
  }

  /** Takes a sample if one is due. */
  tick(): void {
    if (this.msUntilSample > 0) return;
    const last = this.#last;
    const current = this.#readCounters();
    const seconds = (current.monotonic - last.monotonic) / 1000;
    this.#last = current;
    this.#samples.push({
      at: Math.round(this.#clock.now()),
      commandsPerSecond: rounded(Math.max(0, current.commands - last.commands) / seconds),
      usedBytes: totalOf(this.#metrics, "ringlet_memory_used_bytes"),
      residentBytes: totalOf(this.#metrics, "ringlet_process_resident_memory_bytes"),
      commandLatency: percentilesSince(last.commandBuckets, current.commandBuckets),
      replicaLatency: percentilesSince(last.replicaBuckets, current.replicaBuckets),
    });
    if (this.#samples.length > HISTORY_MS / SAMPLE_INTERVAL_MS) this.#samples.shift();
  }

  #readCounters(): Counters {
    return {
      monotonic: this.#clock.monotonic(),
      commands: totalOf(this.#metrics, "ringlet_commands"),
      commandBuckets: bucketTotalsOf(this.#metrics, "ringlet_command_duration_seconds"),
      replicaBuckets: bucketTotalsOf(this.#metrics, "ringlet_ring_latency_seconds"),
    };
  }
}

interface Counters {
  readonly monotonic: number;
  readonly commands: number;
  readonly commandBuckets: readonly number[] | undefined;
  readonly replicaBuckets: readonly number[] | undefined;
}

function percentilesSince(
  before: readonly number[] | undefined,
  now: readonly number[] | undefined,
): Percentiles | undefined {
  if (now === undefined) return undefined;
  const counts = now.map((count, i) => Math.max(0, count - (before?.[i] ?? 0)));
  const total = counts.reduce((sum, count) => sum + count, 0);
  return total === 0 ? null : [valueAt(counts, total * 0.5), valueAt(counts, total * 0.99)];
}

/** Estimates the value with a rank by interpolating within its bucket, as Prometheus does. */
function valueAt(counts: readonly number[], rank: number): number {
  let below = 0;
  for (const [i, upper] of LATENCY_BOUNDS_SECONDS.entries()) {
    const count = counts[i] ?? 0;
    const lower = LATENCY_BOUNDS_SECONDS[i - 1] ?? 0;
    if (below + count >= rank) return rounded(lower + ((upper - lower) * (rank - below)) / count);
    below += count;
  }
  return LATENCY_BOUNDS_SECONDS.at(-1)!;
}

const rounded = (value: number): number => Number(value.toPrecision(4));
