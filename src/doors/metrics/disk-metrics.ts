// Metrics of a node that persists its data to disk.

import type { MetricRegistry } from "../../base/metrics.ts";
import type { PersistedTable } from "../../store/disk/persisted-table.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";

export function addDiskMetrics(
  metrics: MetricRegistry,
  persisted: PersistedTable,
  store: EmbeddedStore,
): void {
  const { counters } = persisted;
  metrics.add({
    name: "ringlet_disk_refusing",
    type: "gauge",
    help: "Whether the node refuses writes because the disk is not writable: 1 or 0.",
    read: () => (store.refusal === undefined ? 0 : 1),
  });
  metrics.add({
    name: "ringlet_disk_kept_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Bytes of the data files. The node reads all of them when it starts.",
    read: () => persisted.persistedBytes,
  });
  metrics.add({
    name: "ringlet_disk_unsynced_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Bytes of changes that are not synced yet. A loss of power would lose them.",
    read: () => persisted.unsyncedBytes,
  });
  metrics.add({
    name: "ringlet_disk_written_bytes",
    type: "counter",
    unit: "bytes",
    help: "Bytes of changes that were written.",
    read: () => counters.writtenBytes,
  });
  metrics.add({
    name: "ringlet_disk_syncs",
    type: "counter",
    help: "Number of disk syncs.",
    read: () => counters.syncs,
  });
  metrics.add({
    name: "ringlet_disk_failures",
    type: "counter",
    help: "Number of failed disk writes and syncs.",
    read: () => counters.failures,
  });
}
