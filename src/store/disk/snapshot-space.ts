/**
 * Decides whether a disk has the space for the next snapshot. The files that a snapshot replaces are
 * deleted only after it is synced, so a node that cannot write one can never free space again. The
 * rules apply to the snapshots of strict databases, and to the rewrites of a node's own table.
 */

const MIB = 1024 * 1024;
/** The margin for the writes during a snapshot, and for the error of the estimate. */
const MARGIN = { baseBytes: MIB, share: 1 / 8, maxBytes: 128 * MIB } as const;
/** A node warns if its data can grow by less than a quarter, or by less than this. */
const WARNING_GROWTH_BYTES = 128 * MIB;
/** The limit for the ratio of file size to memory, which can be far off in a nearly empty table. */
const MAX_RATIO = 4;
/** A snapshot that did not fit is assumed to be this much larger than its written part. */
const UNFINISHED_FACTOR = 1.25;

/** All sizes are in bytes. */
export interface DiskSpace {
  /** The free space, including what an unfinished snapshot has taken for the data. */
  readonly freeBytes: number;
  /** The size of the files that the next snapshot replaces. */
  readonly fileBytes: number;
  /** The estimated size of that snapshot. */
  readonly snapshotBytes: number;
  /** --disk-reserve. A small reserve also reduces the margins. */
  readonly reserveBytes: number;
}

export function marginBytes({ snapshotBytes, reserveBytes }: DiskSpace): number {
  const forData = Math.min(snapshotBytes * MARGIN.share, MARGIN.maxBytes);
  return Math.min(reserveBytes, MARGIN.baseBytes) + forData;
}

/** Returns how much can be written before the next snapshot may no longer fit. May be negative. */
export const spareBytes = (space: DiskSpace): number =>
  space.freeBytes - space.snapshotBytes - marginBytes(space);

/**
 * Returns true if a snapshot should be written before the log has reached its usual limit. That is
 * the case when `obsoleteBytes`, which the snapshot may free, take a third of the space for the log.
 */
export const needsEarlySnapshot = (space: DiskSpace, obsoleteBytes: number): boolean =>
  obsoleteBytes >= Math.max(spareBytes(space) / 2, marginBytes(space) / 4);

/** Returns true if the next snapshot may not fit, now or after a little growth of the data. */
export function isNearlyFull(space: DiskSpace): boolean {
  const { fileBytes, snapshotBytes, reserveBytes } = space;
  const spare = spareBytes(space);
  // The space that the log takes comes back with each snapshot, and new data needs space twice.
  const growthBytes = (spare + fileBytes - snapshotBytes) / 2;
  const wantedBytes = Math.min(snapshotBytes / 4, WARNING_GROWTH_BYTES) + marginBytes(space) / 4;
  return spare < Math.min(reserveBytes, MIB) || growthBytes < wantedBytes;
}

/** Estimates the size of a snapshot from the used memory, and from the size of the previous one. */
export class SnapshotSize {
  /** The size of the latest snapshot of this process, and the used memory at that time. */
  #last: { readonly bytes: number; readonly usedBytes: number } | undefined;

  get lastBytes(): number | undefined {
    return this.#last?.bytes;
  }

  estimate(usedBytes: number): number {
    const last = this.#last;
    if (last === undefined) return usedBytes;
    const ratio = last.bytes / Math.max(1, last.usedBytes);
    if (usedBytes <= last.usedBytes) return usedBytes * ratio;
    return last.bytes + (usedBytes - last.usedBytes) * Math.max(1, Math.min(ratio, MAX_RATIO));
  }

  /**
   * Records a snapshot, and the used memory at its start and at its end. The snapshot holds an amount
   * of data between the two, so the previous ratio is kept as far as that range allows.
   */
  written(bytes: number, usedAtStart: number, usedAtEnd: number): void {
    const last = this.#last;
    const expected =
      last === undefined ? bytes : (bytes * last.usedBytes) / Math.max(1, last.bytes);
    const [least, most] = [Math.min(usedAtStart, usedAtEnd), Math.max(usedAtStart, usedAtEnd)];
    this.#last = { bytes, usedBytes: Math.min(most, Math.max(least, expected)) };
  }

  /** Raises the estimate if the disk became full after more than the estimated `bytes`. */
  didNotFit(bytes: number, usedBytes: number): void {
    this.#last = {
      bytes: Math.max(bytes * UNFINISHED_FACTOR, this.estimate(usedBytes)),
      usedBytes,
    };
  }
}
