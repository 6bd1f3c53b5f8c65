// Runs the health rules of a node, and implements node.health() for a standalone node.

import { factsOf } from "../health/facts.ts";
import { HealthMonitor } from "../health/monitor.ts";
import { type ClusterHealth, standaloneHealth, summarized } from "../health/status.ts";
import { infoSnapshot } from "../server/commands/info/index.ts";
import type { Dispatcher } from "../server/dispatcher.ts";
import { addRuleMetrics } from "./metrics/health-metrics.ts";

export type Served = Parameters<typeof factsOf>[0] & {
  readonly metrics: Parameters<typeof addRuleMetrics>[0];
  health: HealthMonitor | undefined;
};

/** Returns the node's monitor, and starts it on the first call. */
export function watchRules(served: Served): HealthMonitor {
  if (served.health !== undefined) return served.health;
  const { node, dispatcher, metrics } = served;
  const health = new HealthMonitor(() => factsOf(served), node.runtime);
  node.onTick(
    () => health.tick(),
    () => Number.POSITIVE_INFINITY,
  );
  dispatcher.state.findings = () => health.test().findings.map(({ code }) => code);
  addRuleMetrics(metrics, health);
  served.health = health;
  return health;
}

export function healthOfStandalone(dispatcher: Dispatcher): ClusterHealth {
  const fields = Object.values(infoSnapshot(dispatcher)).flatMap((section) =>
    Object.entries(section),
  );
  const info = new Map(fields.map(([name, value]) => [name, String(value)]));
  const none = { members: 0, machines: 0, limitedBy: "a standalone node has the only copy" };
  return summarized(standaloneHealth({ info }), { availability: none, data: none });
}
