// The statistics of a node's data files for INFO and the metrics: those of its own table, plus the
// Raft log and the snapshots of the strict databases.

import type { Runtime } from "../base/runtime.ts";
import type { Disk } from "../store/disk/disk.ts";
import { isTableDraft } from "../store/disk/files.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import type { DiskSpace } from "../store/disk/snapshot-space.ts";

const STRICT_FILE = /^strict-(log|state)-\d+$/;
const STRICT_SNAPSHOT_DRAFT = /^strict-state-\d+\.new$/;
/** The interval between two measurements of the space for rewrites, in ms. */
const SPACE_MS = 1000;

export class DiskTotals {
  readonly #table: PersistedTable;
  /** The last successful listing, which is repeated while the directory cannot be read. */
  #strictFiles = { log: 0, state: 0, isWriting: false };
  readonly #clock: Pick<Runtime, "monotonic">;
  #space: DiskSpace | undefined;
  #measureAt = Number.NEGATIVE_INFINITY;

  constructor(table: PersistedTable, clock: Pick<Runtime, "monotonic">) {
    this.#table = table;
    this.#clock = clock;
  }

  /** The free space of the disk, in bytes. Undefined if the disk does not report it. */
  get freeBytes(): number | undefined {
    try {
      const bytes = this.#table.disk.freeBytes();
      return Number.isFinite(bytes) ? bytes : undefined;
    } catch {
      return undefined;
    }
  }

  /** Returns the space for a rewrite of the table together with a snapshot of the strict databases. */
  space(strict: DiskSpace | undefined): DiskSpace | undefined {
    const now = this.#clock.monotonic();
    if (now < this.#measureAt) return this.#space;
    this.#measureAt = now + SPACE_MS;
    const freeBytes = strict?.freeBytes ?? this.freeBytes;
    const table = this.#table;
    const own =
      freeBytes === undefined
        ? undefined
        : table.spaceWith(freeBytes + this.#draftBytes() - table.missingReserveBytes);
    this.#space = own && {
      ...own,
      fileBytes: own.fileBytes + (strict?.fileBytes ?? 0),
      snapshotBytes: own.snapshotBytes + (strict?.snapshotBytes ?? 0),
    };
    return this.#space;
  }

  /** Returns the size of the table file that is being written. */
  #draftBytes(): number {
    const { disk, isWritingTable } = this.#table;
    try {
      const draft = isWritingTable ? disk.names().find(isTableDraft) : undefined;
      return draft === undefined ? 0 : disk.size(draft);
    } catch {
      return 0;
    }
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
