// Metrics of the cluster's health, which `ringlet status` also shows.

import type { MetricRegistry } from "../../base/metrics.ts";
import { type ClusterHealth, VERDICTS } from "../../ring/report/health.ts";

export function addHealthMetrics(metrics: MetricRegistry, health: () => ClusterHealth): void {
  metrics.add({
    name: "ringlet_cluster_health",
    type: "gauge",
    help: "Is 1 for the cluster's current status, as this member sees it.",
    read: () => {
      const current = health().status;
      return Object.values(VERDICTS).map((status) => ({
        labels: { status },
        value: Number(status === current),
      }));
    },
  });
  metrics.add({
    name: "ringlet_cluster_failure_tolerance",
    type: "gauge",
    help: "Further members or machines that can fail without a loss of availability or data. -1 if too many have failed, and absent if unknown.",
    read: () => {
      const current = health();
      return (["availability", "data"] as const).flatMap((of) =>
        (["members", "machines"] as const).flatMap((unit) => {
          const value = current[of][unit];
          return value === null ? [] : { labels: { of, unit }, value };
        }),
      );
    },
  });
}
