// Metrics of slow writes and their causes, which `ringlet status` also shows.

import { BOTTLENECKS, causesAmong, type WriteFindings } from "../../base/bottlenecks.ts";
import type { MetricRegistry } from "../../base/metrics.ts";

interface WriteSource {
  readonly findings: WriteFindings;
  causes(): ReturnType<typeof causesAmong>;
}

export function addWriteMetrics(metrics: MetricRegistry, source: WriteSource): void {
  metrics.add({
    name: "ringlet_slow_writes",
    type: "gauge",
    help: "Is 1 while writes at this node take seconds or time out, for each cause on any member: disk, memory, processor, network or unknown.",
    read: () => {
      const found: string[] = source.causes().map(({ bottleneck }) => bottleneck);
      if (found.length === 0) found.push("unknown");
      const isSlow = source.findings.slowWrites !== undefined;
      return [...BOTTLENECKS, "unknown"].map((cause) => ({
        labels: { cause },
        value: Number(isSlow && found.includes(cause)),
      }));
    },
  });
  metrics.add({
    name: "ringlet_bottleneck",
    type: "gauge",
    help: "Is 1 for each resource of this node that has been slow for seconds, whether or not writes wait for it.",
    read: () => {
      const found = causesAmong([source.findings]).map(({ bottleneck }) => bottleneck);
      return BOTTLENECKS.map((resource) => ({
        labels: { resource },
        value: Number(found.includes(resource)),
      }));
    },
  });
}
