// Metrics of a node that persists its data to disk.

import type { MetricRegistry } from "../../base/metrics.ts";
import { diskWarning, isOutOfDiskSpace, keepsFailingRewrites } from "../../server/disk-use.ts";
import type { Dispatcher } from "../../server/dispatcher.ts";
import { hasDiskFailure } from "../../server/storage-faults.ts";
import type { PersistedTable } from "../../store/disk/persisted-table.ts";

export function addDiskMetrics(
  metrics: MetricRegistry,
  persisted: PersistedTable,
  dispatcher: Dispatcher,
): void {
  const totals = dispatcher.diskTotals!;
  metrics.add({
    name: "ringlet_disk_refusing",
    type: "gauge",
    help: "Is 1 if the node refuses writes because the disk is not writable, the data directory is gone, or a majority of its strict members lacks disk space.",
    read: () => Number(hasDiskFailure(dispatcher) || isOutOfDiskSpace(dispatcher)),
  });
  metrics.add({
    name: "ringlet_disk_free_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Free space on the disk of the data directory. Absent if the file system does not report it.",
    read: () => {
      const value = totals.freeBytes;
      return value === undefined ? [] : [{ value }];
    },
  });
  metrics.add({
    name: "ringlet_disk_nearly_full",
    type: "gauge",
    help: "Is 1 if the next snapshot or rewrite of the data files may not fit on the disk.",
    read: () => Number(diskWarning(dispatcher) !== undefined),
  });
  metrics.add({
    name: "ringlet_disk_rewrite_failing",
    type: "gauge",
    help: "Is 1 if the last two snapshots or rewrites of the data files have failed, so that the files only grow.",
    read: () => Number(keepsFailingRewrites(dispatcher)),
  });
  metrics.add({
    name: "ringlet_disk_kept_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Size of the data files, which a restart must read.",
    read: () => totals.files().bytes,
  });
  metrics.add({
    name: "ringlet_disk_unsynced_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Unsynced changes, which a power failure would lose.",
    read: () => totals.unsyncedBytes,
  });
  metrics.add({
    name: "ringlet_disk_written_bytes",
    type: "counter",
    unit: "bytes",
    help: "Bytes of changes written to disk.",
    read: () => totals.count("writtenBytes"),
  });
  metrics.add({
    name: "ringlet_disk_syncs",
    type: "counter",
    help: "Disk syncs (fsync) of changes, including the Raft log of the strict databases.",
    read: () => totals.count("syncs"),
  });
  metrics.add({
    name: "ringlet_disk_sync_duration_seconds",
    type: "histogram",
    unit: "seconds",
    help: "Duration of the syncs of all data files, including snapshots.",
    read: () => (persisted.disk.meter ? [{ counts: persisted.disk.meter.syncs }] : []),
  });
  metrics.add({
    name: "ringlet_disk_failures",
    type: "counter",
    help: "Failed disk writes and syncs.",
    read: () => totals.count("failures"),
  });
}
