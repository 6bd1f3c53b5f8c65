// Metrics of the entropy channel, which transfers snapshots.

import type { MetricRegistry } from "../../base/metrics.ts";
import type { CycleCounts, EntropyChannel } from "../../native-snapshot/channel.ts";

export function addEntropyMetrics(metrics: MetricRegistry, channel: EntropyChannel): void {
  metrics.add({
    name: "ringlet_entropy_connections",
    type: "gauge",
    help: "Open connections for incoming snapshots.",
    read: () => channel.connections,
  });
  metrics.add({
    name: "ringlet_entropy_staged_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Bytes of incoming snapshots that are incomplete.",
    read: () => channel.stagedBytes,
  });
  metrics.add({
    name: "ringlet_entropy_streams",
    type: "counter",
    help: "Snapshot streams that were received (taken), refused or sent.",
    read: () => [
      { labels: { outcome: "taken" }, value: channel.streamsTaken },
      { labels: { outcome: "refused" }, value: channel.streamsRefused },
      { labels: { outcome: "sent" }, value: channel.streamsSent },
    ],
  });
  metrics.add({
    name: "ringlet_entropy_sent_bytes",
    type: "counter",
    unit: "bytes",
    help: "Bytes of snapshots sent, before encryption.",
    read: () => channel.bytesSent,
  });
  metrics.add({
    name: "ringlet_entropy_applied_records",
    type: "counter",
    help: "New records applied from snapshots.",
    read: () => channel.recordsApplied,
  });
  metrics.add({
    name: "ringlet_entropy_cycles",
    type: "counter",
    help: "Cycles of sending a snapshot to all --entropy-peers.",
    read: () => channel.cycles,
  });
  for (const [count, help] of Object.entries(CYCLE_HELP) as [keyof CycleCounts, string][]) {
    const name = count.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
    metrics.add({
      name: `ringlet_entropy_${name}`,
      type: "counter",
      help: `${help}, in all cycles.`,
      read: () => channel.total[count],
    });
    metrics.add({
      name: `ringlet_entropy_last_cycle_${name}`,
      type: "gauge",
      help: `${help}, in the last cycle.`,
      read: () => channel.lastCycle[count],
    });
  }
}

const CYCLE_HELP = {
  peersAttempted: "Attempts to send a snapshot",
  peersExchanged: "Complete snapshots sent",
  rangesDiverged: "Snapshot streams sent",
  rangesRepaired: "Sent streams that were fully accepted",
} as const satisfies Readonly<Record<keyof CycleCounts, string>>;
