// Reads a metric family inside the node, summed over its labels.

import type { MetricRegistry } from "../../base/metrics.ts";

/** Returns the value of a counter or gauge, or 0 if the node does not have it. */
export function totalOf(metrics: MetricRegistry, name: string): number {
  const family = familyOf(metrics, name);
  if (family === undefined || family.type === "histogram") return 0;
  const samples = family.read();
  return typeof samples === "number" ? samples : samples.reduce((sum, { value }) => sum + value, 0);
}

/** Returns the count in each bucket of a histogram, or undefined if the node does not have it. */
export function bucketTotalsOf(metrics: MetricRegistry, name: string): number[] | undefined {
  const family = familyOf(metrics, name);
  if (family?.type !== "histogram") return undefined;
  const totals: number[] = [];
  for (const { counts } of family.read()) {
    for (const [i, count] of counts.cells.entries()) totals[i] = (totals[i] ?? 0) + count;
  }
  return totals;
}

const familyOf = (metrics: MetricRegistry, name: string) =>
  [...metrics].find((family) => family.name === name);
