// Metrics of a process that has a bucket as the home or the backup of its data.

import type { MetricRegistry } from "../../base/metrics.ts";
import { BUCKET_STATES, type BucketStatus } from "../../bucket/status.ts";

export function addBucketMetrics(metrics: MetricRegistry, status: () => BucketStatus): void {
  metrics.add({
    name: "ringlet_bucket_state",
    type: "gauge",
    help: "Is 1 for the current state of the home or backup, and 0 for the others.",
    read: () => {
      const { role, state: current } = status();
      return BUCKET_STATES.map((state) => ({
        labels: { role, state },
        value: Number(state === current),
      }));
    },
  });
  metrics.add({
    name: "ringlet_bucket_healthy",
    type: "gauge",
    help: "Is 1 if the state is current, requests succeed, and the lag is below 5 s.",
    read: () => Number(status().verdict === "Healthy"),
  });
  metrics.add({
    name: "ringlet_bucket_lag_seconds",
    type: "gauge",
    unit: "seconds",
    help: "Age of the oldest change that cannot be restored yet.",
    read: () => status().lagMs / 1000,
  });
  metrics.add({
    name: "ringlet_bucket_pending_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Changes that have not been uploaded.",
    read: () => status().pendingBytes,
  });
  metrics.add({
    name: "ringlet_bucket_requests",
    type: "counter",
    help: "Requests to the bucket.",
    read: () => status().counters.requests,
  });
  metrics.add({
    name: "ringlet_bucket_uploads",
    type: "counter",
    help: "Requests that write an object.",
    read: () => status().counters.uploads,
  });
  metrics.add({
    name: "ringlet_bucket_failures",
    type: "counter",
    help: "Failed requests.",
    read: () => status().counters.failures,
  });
  metrics.add({
    name: "ringlet_bucket_gaps",
    type: "counter",
    help: "Periods that cannot be restored. Each start of a backup has one.",
    read: () => status().counters.gaps,
  });
  metrics.add({
    name: "ringlet_bucket_snapshot_age_seconds",
    type: "gauge",
    unit: "seconds",
    help: "Age of the newest snapshot. Absent before the first.",
    read: () => {
      const { snapshotAgeMs } = status();
      return snapshotAgeMs === undefined ? [] : snapshotAgeMs / 1000;
    },
  });
}
