// Metrics of the health of the cluster and of this node.

import type { MetricRegistry } from "../../base/metrics.ts";
import type { HealthMonitor } from "../../health/monitor.ts";
import { VERDICTS } from "../../health/rule.ts";
import { NODE_RULES } from "../../health/rules.ts";
import type { ClusterHealth } from "../../health/status.ts";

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

export function addRuleMetrics(metrics: MetricRegistry, health: HealthMonitor): void {
  metrics.add({
    name: "ringlet_health_rule",
    type: "gauge",
    help: "Is 1 while a health rule applies to this node. The reason of /readyz begins with the same code.",
    read: () => {
      const { applying } = health.test();
      return NODE_RULES.map((rule) => ({
        labels: { code: rule.code },
        value: Number(applying.includes(rule)),
      }));
    },
  });
}

export function addVerdictMetrics(
  metrics: MetricRegistry,
  verdict: { readonly aside: unknown; readonly count: number },
): void {
  metrics.add({
    name: "ringlet_stepped_aside",
    type: "gauge",
    help: "Is 1 while this member has stepped aside, because commands that complete at another member do not complete here.",
    read: () => Number(verdict.aside !== undefined),
  });
  metrics.add({
    name: "ringlet_steps_aside",
    type: "counter",
    help: "Times that this member has stepped aside.",
    read: () => verdict.count,
  });
}
