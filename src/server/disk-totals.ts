// The statistics of a node's data files for INFO and the metrics: those of its own table, plus the
// Raft log and the snapshots of the strict databases.

import type { Disk } from "../store/disk/disk.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";

const STRICT_FILE = /^strict-(log|state)-\d+$/;
const STRICT_SNAPSHOT_DRAFT = /^strict-state-\d+\.new$/;

export class DiskTotals {
  readonly #table: PersistedTable;
  /** The last successful listing, which is repeated while the directory cannot be read. */
  #strictFiles = { log: 0, state: 0, isWriting: false };

  constructor(table: PersistedTable) {
    this.#table = table;
  }

  count(name: "writtenBytes" | "syncs" | "runningSyncs" | "slowSyncs" | "failures"): number {
    const { counters, disk } = this.#table;
    return counters[name] + (disk.meter?.strictLog[name] ?? 0);
  }

  get unsyncedBytes(): number {
    return this.#table.unsyncedBytes + (this.#table.disk.meter?.strictLog.unsyncedBytes ?? 0);
  }

  /** Returns the bytes that a restart reads, their part in snapshots, and whether one is being written. */
  files(): { bytes: number; snapshotBytes: number; isRewriting: boolean } {
    const { disk, persistedBytes, tableBytes, isWritingTable } = this.#table;
    // Every start of a strict member writes to a new log file.
    if ((disk.meter?.strictLog.writtenBytes ?? 0) > 0) this.#list(disk);
    const { log, state, isWriting } = this.#strictFiles;
    return {
      bytes: persistedBytes + log + state,
      snapshotBytes: tableBytes + state,
      isRewriting: isWritingTable || isWriting,
    };
  }

  #list(disk: Disk): void {
    const files = { log: 0, state: 0, isWriting: false };
    try {
      for (const name of disk.names()) {
        const kind = STRICT_FILE.exec(name)?.[1] as "log" | "state" | undefined;
        if (kind !== undefined) files[kind] += disk.size(name);
        files.isWriting ||= STRICT_SNAPSHOT_DRAFT.test(name);
      }
      this.#strictFiles = files;
    } catch {
      // Monitoring must work without a free descriptor, and on a failing disk.
    }
  }
}
