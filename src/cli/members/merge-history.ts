// Merges the members' samples for the console's charts into those of the machine.

import {
  type HistorySample,
  type Percentiles,
  SAMPLE_INTERVAL_MS,
} from "../../doors/admin-http/console/history.ts";

/** Adds up the rates and the memory, and reports the latencies of the slowest member. */
export function mergeHistory(members: readonly (readonly HistorySample[])[]): HistorySample[] {
  const [longest = [], ...others] = members.toSorted((one, other) => other.length - one.length);
  return longest.map((sample) =>
    others.reduce((sum, samples) => {
      // Each member samples on its own schedule. A gap of two intervals means that it was down.
      const latest = samples.findLast(({ at }) => at <= sample.at);
      const isCurrent = latest !== undefined && sample.at - latest.at < 2 * SAMPLE_INTERVAL_MS;
      return isCurrent ? add(sum, latest) : sum;
    }, sample),
  );
}

const add = (one: HistorySample, other: HistorySample): HistorySample => ({
  at: one.at,
  commandsPerSecond: one.commandsPerSecond + other.commandsPerSecond,
  usedBytes: one.usedBytes + other.usedBytes,
  residentBytes: one.residentBytes + other.residentBytes,
  commandLatency: slower(one.commandLatency, other.commandLatency),
  replicaLatency: slower(one.replicaLatency, other.replicaLatency),
});

function slower(one: Percentiles | undefined, other: Percentiles | undefined) {
  if (!one || !other) return one ?? other;
  return [Math.max(one[0], other[0]), Math.max(one[1], other[1])] as const;
}
