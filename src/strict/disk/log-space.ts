/**
 * Tracks the disk space of a member's Raft log and snapshots. The free space is measured from time
 * to time, and the member's own writes are subtracted in between.
 */
import { RingletError } from "../../base/errors.ts";
import type { Runtime } from "../../base/runtime.ts";
import { isDiskError } from "../../store/disk/damage.ts";
import type { Disk } from "../../store/disk/disk.ts";
import {
  type DiskSpace,
  marginBytes,
  needsEarlySnapshot,
  SnapshotSize,
  spareBytes,
} from "../../store/disk/snapshot-space.ts";
import { strictFiles } from "./records.ts";

/** The interval between two measurements, in ms, with much and with little free space. */
const MEASURE_MS = { usual: 1000, tight: 50 } as const;
/** The free space is tight below twice the size of the files, plus this many bytes. */
const TIGHT_BYTES = 256 * 1024 * 1024;
/** A snapshot is abandoned before it takes these last bytes, so that the member need not withdraw. */
const LEFT_FOR_LOG_BYTES = 256 * 1024;

/** The data size and the reserve, from which the required disk space is calculated. */
export interface SpaceUser {
  /** Returns the memory that the keys and values use, in bytes. */
  dataBytes(): number;
  /** --disk-reserve. */
  readonly reserveBytes: number;
}

export class LogSpace {
  /** The bytes that this process has appended to the log. */
  loggedBytes = 0;
  /** The number of snapshots that have failed since the last one that was written. */
  failedSnapshots = 0;
  /** Undefined if the member does not manage its space. */
  user: SpaceUser | undefined;
  readonly #disk: Disk;
  readonly #runtime: Pick<Runtime, "monotonic">;
  readonly #size = new SnapshotSize();
  /** Infinity until the disk has reported it. */
  #freeBytes = Number.POSITIVE_INFINITY;
  #measureAt = Number.NEGATIVE_INFINITY;
  #fileBytes = 0;
  #isListed = false;
  /** The size of the unfinished snapshot, without the changes that were made during it. */
  #draftBytes = 0;
  /** The size of the data when that snapshot was begun. */
  #dataBytesAtDraft = 0;

  constructor(disk: Disk, runtime: Pick<Runtime, "monotonic">) {
    this.#disk = disk;
    this.#runtime = runtime;
  }

  /** The approximate free space of the disk, in bytes. */
  get freeBytes(): number {
    if (this.#runtime.monotonic() >= this.#measureAt) this.#measure();
    return Math.max(0, this.#freeBytes);
  }

  get isTight(): boolean {
    return this.#freeBytes < 2 * this.#fileBytes + TIGHT_BYTES;
  }

  get current(): DiskSpace {
    return {
      freeBytes: this.freeBytes + this.#draftBytes,
      fileBytes: this.#fileBytes,
      snapshotBytes: this.#size.estimate(this.#dataBytes),
      reserveBytes: this.user?.reserveBytes ?? 0,
    };
  }

  /** True if the log must be compacted now, because a later snapshot may not fit. */
  get needsSnapshot(): boolean {
    if (this.user === undefined) return false;
    const space = this.current;
    const { lastBytes } = this.#size;
    // Only a snapshot shows whether the first estimate is too high.
    if (lastBytes === undefined && spareBytes(space) < marginBytes(space)) return true;
    return needsEarlySnapshot(
      space,
      space.fileBytes - Math.min(space.snapshotBytes, lastBytes ?? 0),
    );
  }

  logged(bytes: number): void {
    this.loggedBytes += bytes;
    this.#fileBytes += bytes;
    this.#freeBytes -= bytes;
  }

  draftBegun(): void {
    this.#dataBytesAtDraft = this.#dataBytes;
  }

  /** Throws RingletError DISK_FULL if a large snapshot would take the last free space from the log. */
  requireForDraft(bytes: number): void {
    const leftBytes = Math.min((this.user?.reserveBytes ?? 0) / 4, LEFT_FOR_LOG_BYTES);
    if (leftBytes === 0 || this.#draftBytes < leftBytes) return;
    if (this.freeBytes - bytes >= leftBytes) return;
    this.#measure();
    if (this.freeBytes - bytes >= leftBytes) return;
    throw new RingletError("DISK_FULL", `there is no disk space for it in ${this.#disk.place}`);
  }

  drafted(bytes: number, isChange: boolean): void {
    this.#freeBytes -= bytes;
    if (!isChange) this.#draftBytes += bytes;
  }

  draftEnded(outcome: "written" | "disk full" | "abandoned"): void {
    if (outcome === "written") {
      this.#size.written(this.#draftBytes, this.#dataBytesAtDraft, this.#dataBytes);
      this.failedSnapshots = 0;
    } else if (outcome === "disk full") this.#size.didNotFit(this.#draftBytes, this.#dataBytes);
    this.#draftBytes = 0;
    this.filesChanged();
  }

  /** Must be called after files have been created or removed. */
  filesChanged(): void {
    this.#isListed = false;
    this.#measureAt = Number.NEGATIVE_INFINITY;
  }

  get #dataBytes(): number {
    return this.user?.dataBytes() ?? 0;
  }

  #measure(): void {
    const disk = this.#disk;
    try {
      this.#freeBytes = disk.freeBytes();
      if (!this.#isListed) {
        const sizes = strictFiles(disk.names()).map(({ name }) => disk.size(name));
        this.#fileBytes = sizes.reduce((sum, bytes) => sum + bytes, 0);
        this.#isListed = true;
      }
    } catch (error) {
      // The previous values remain in use.
      if (!isDiskError(error)) throw error;
    }
    this.#measureAt = this.#runtime.monotonic() + MEASURE_MS[this.isTight ? "tight" : "usual"];
  }
}
