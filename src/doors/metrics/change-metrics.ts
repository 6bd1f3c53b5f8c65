// Metrics of the change feed and its subscribers.

import type { MetricRegistry } from "../../base/metrics.ts";
import type { ChangePushes } from "../../server/pushes/change-pushes.ts";
import type { ChangeStreams } from "../../store/changes/streams.ts";

export function addChangeMetrics(
  metrics: MetricRegistry,
  streams: ChangeStreams,
  { counters }: ChangePushes,
): void {
  metrics.add({
    name: "ringlet_changes_followers",
    type: "gauge",
    help: "Clients subscribed to the change feed.",
    read: () => counters.followers,
  });
  metrics.add({
    name: "ringlet_changes_held_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Recent changes buffered for subscribers, at most --changes-buffer.",
    read: () => streams.bytes,
  });
  metrics.add({
    name: "ringlet_changes_pushed",
    type: "counter",
    help: "Changes sent to clients.",
    read: () => counters.pushed,
  });
  metrics.add({
    name: "ringlet_changes_resyncs",
    type: "counter",
    help: "Times that a subscriber fell too far behind, and had to read its keys again.",
    read: () => counters.resyncs,
  });
}
