// The metrics of command latency and of the command logs.

import type { MetricRegistry } from "../../base/metrics.ts";
import type { CommandTimings } from "../../server/latency/command-timings.ts";

export function addCommandMetrics(metrics: MetricRegistry, timings: CommandTimings): void {
  metrics.add({
    name: "ringlet_command_duration_seconds",
    type: "histogram",
    unit: "seconds",
    help: "Duration of commands, including waits for other members but not time spent blocked. Sampled under load.",
    read: () => [{ counts: timings.histogram }],
  });
  metrics.add({
    name: "ringlet_command_time_seconds",
    type: "counter",
    unit: "seconds",
    help: "Total duration of commands, by name. Sampled under load.",
    read: () =>
      [...timings.byCommand].map(([command, { microseconds }]) => ({
        labels: { command },
        value: microseconds.total / 1e6,
      })),
  });
  metrics.add({
    name: "ringlet_commandlog_entries",
    type: "counter",
    help: "Entries added to the command logs, by type: slow, large-request or large-reply.",
    read: () =>
      Object.entries(timings.logs).map(([type, { total }]) => ({ labels: { type }, value: total })),
  });
}
