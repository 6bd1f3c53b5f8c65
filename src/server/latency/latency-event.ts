// The history of one event of the latency monitor.

export interface LatencySample {
  /** The time of the sample, in seconds since the epoch. */
  readonly time: number;
  /** The highest latency in that second. */
  ms: number;
}

/** The number of samples per event, as in Redis. */
export const MAX_SAMPLES = 160;

export class LatencyEvent {
  /** The most recent samples, oldest first. */
  readonly samples: LatencySample[] = [];
  /** The highest latency, including samples that have been dropped. */
  maxMs = 0;

  add(time: number, ms: number): void {
    this.maxMs = Math.max(this.maxMs, ms);
    const last = this.samples.at(-1);
    if (last?.time === time) last.ms = Math.max(last.ms, ms);
    else if (this.samples.push({ time, ms }) > MAX_SAMPLES) this.samples.shift();
  }
}
