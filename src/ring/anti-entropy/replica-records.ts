/**
 * What the comparison of ranges needs of a replica: what its digests say, which entries it holds,
 * and their records.
 */
import { encodeWrite, FRAME, frameHead } from "../../link/frame.ts";
import { AUX_LEFT_OUT } from "../../store/kernel/kernel-ring.ts";
import type { LeafSet } from "../placement/leaf-set.ts";

/** Sums of the leaves of a range, the lower and the upper half of each, and of all of them. */
export interface RangeSums {
  readonly leaves: Int32Array;
  readonly all: bigint;
}

/** Where a walk through the records goes on. */
export interface Place {
  readonly database: number;
  readonly cursor: number;
}

export interface RecordsPage {
  /** The frames of the records. A large collection has only a key frame: see largeKeyFrame(). */
  readonly frames: Uint8Array;
  /** Where to go on; undefined: there is nothing more. */
  readonly next: Place | undefined;
}

export interface AppliedRecords {
  readonly count: number;
  /** The oldest stamp among them; NEVER for none. */
  readonly oldest: bigint;
}

/** Later than every stamp. */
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
  /** Bits that say in which leaf a key counts. */
  readonly leafBits: number;
  /**
   * Brings the digests up to date. Resolves to whether they were: false when others had their turns
   * meanwhile. Rejects with RingletError where there is no memory.
   */
  count(): Promise<boolean>;
  /** What the digests of a range say, in 2^`bits` leaves, right after count(). */
  sums(range: number, bits: number): RangeSums;
  /** Up to which stamp what is dead in a range has gone, or may go (anti-entropy.ts). */
  horizon(range: number): bigint;
  /**
   * Another replica has let go of what is dead up to these horizons: this one does the same, where
   * that is not lower than its own, and where no deletion has come so late that others may lack it.
   */
  follow(horizons: ReadonlyMap<number, bigint>): Promise<void>;
  /**
   * Of each entry of a range in some leaves four words: its element, the lower half first, and its
   * stamp.
   */
  list(range: number, leaves: LeafSet): Promise<Int32Array>;
  /**
   * A page of the records in some leaves, as WRITE frames, tombstones too: those with one of
   * `elements`, ascending, or all.
   */
  read(leaves: LeafSet, elements: BigUint64Array | undefined, from: Place): Promise<RecordsPage>;
  /**
   * Applies frames by stamp; what was new here. Throws RingletError where there is no room, or a
   * frame is none.
   */
  apply(frames: Uint8Array): AppliedRecords;
}
