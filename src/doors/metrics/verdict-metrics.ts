// Metrics of a member that steps aside because its commands do not complete.

import type { MetricRegistry } from "../../base/metrics.ts";

export function addVerdictMetrics(
  metrics: MetricRegistry,
  verdict: { readonly isAside: boolean; readonly count: number },
): void {
  metrics.add({
    name: "ringlet_stepped_aside",
    type: "gauge",
    help: "Is 1 while this member has stepped aside, because commands that complete at another member do not complete here.",
    read: () => Number(verdict.isAside),
  });
  metrics.add({
    name: "ringlet_steps_aside",
    type: "counter",
    help: "Times that this member has stepped aside.",
    read: () => verdict.count,
  });
}
