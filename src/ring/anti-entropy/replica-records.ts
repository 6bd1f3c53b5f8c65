/** The interface through which a comparison reads a replica's digests, entries and records. */

import type { LeafSet } from "../../cluster/placement/leaf-set.ts";
import { encodeWrite, FRAME, frameHead } from "../../link/frame.ts";
import { AUX_LEFT_OUT } from "../../store/kernel/kernel-ring.ts";

/** The sums of a range's leaves, each as its lower and upper half, and their total. */
export interface RangeSums {
  readonly leaves: Int32Array;
  readonly all: bigint;
}

/** A position in a walk through the records. */
export interface Place {
  readonly database: number;
  readonly cursor: number;
}

export interface RecordsPage {
  /** The frames of the records. A large collection has only a key frame: see largeKeyFrame(). */
  readonly frames: Uint8Array;
  /** The position of the next page. Undefined after the last page. */
  readonly next: Place | undefined;
}

export interface AppliedRecords {
  readonly count: number;
  /** The oldest stamp that was new, which may be that of an element. NEVER if nothing was new. */
  readonly oldest: bigint;
}

/** A value above every stamp. */
export const NEVER = 0xffff_ffff_ffff_ffffn;

/** Returns the frame that stands for a collection which is too large to be sent whole. */
export function largeKeyFrame(database: number, key: Uint8Array): Uint8Array {
  const value = new Uint8Array(0);
  const frame = encodeWrite({ database, key, value, flags: 0, stamp: 0n, node: 0, expiry: 0n });
  frame[AUX_AT] = AUX_LEFT_OUT;
  return frame;
}

export function isLargeKeyFrame(frame: Uint8Array): boolean {
  const { type, aux } = frameHead(frame);
  return type === FRAME.write && aux === AUX_LEFT_OUT;
}

const AUX_AT = 6;

export interface ReplicaRecords {
  /** The number of hash bits that select a key's leaf. */
  readonly leafBits: number;
  /**
   * Brings the digests up to date. Resolves to true if that needed no pause for other tasks.
   * Rejects with RingletError if there is no memory.
   */
  count(): Promise<boolean>;
  /**
   * Returns the digests of a range as 2^`bits` leaves. It must be called directly after count().
   */
  sums(range: number, bits: number): RangeSums;
  /** Returns the stamp up to which a range's tombstones may be freed (anti-entropy.ts). */
  horizon(range: number): bigint;
  /**
   * Adopts horizons and frees the tombstones below them. A horizon is ignored if it is not higher
   * than the current one, or if a deletion has arrived so late that other replicas may lack it.
   * Resolves when no freeing is in progress.
   */
  follow(horizons: ReadonlyMap<number, bigint>): Promise<void>;
  /**
   * Returns four words for each entry of a range in some leaves: its element and its stamp, each
   * with the lower half first.
   */
  list(range: number, leaves: LeafSet): Promise<Int32Array>;
  /**
   * Returns a page of the records and tombstones in some leaves, as WRITE frames. `elements`
   * selects records, and must be ascending. If it is undefined, all are returned. `maxBytes` lowers
   * the approximate size of the page.
   */
  read(
    leaves: LeafSet,
    elements: BigUint64Array | undefined,
    from: Place,
    maxBytes?: number,
  ): Promise<RecordsPage>;
  /**
   * Merges frames and reports what was new. Throws RingletError if there is no memory, or if a
   * frame is malformed.
   */
  apply(frames: Uint8Array): AppliedRecords;
}
