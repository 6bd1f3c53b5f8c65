// The in-memory index of HintStore. The hints for each member (their owner) are grouped by range of
// the ring, and stored in pages.

/** A page of hints, which is persisted as one value. */

export interface Page {
  readonly number: number;
  readonly writtenAt: number;
  hints: number;
  bytes: number;
  /** The time in the page's oldest stamp, in ms. */
  oldestMs: number;
  /** The page's buffer while hints are still being added. */
  open: Uint8Array | undefined;
  /** True if the page's whole content has been passed to the Persistence. */
  isSaved: boolean;
}

/** The hints for one member and one range of the ring, oldest page first. */
export interface Range {
  readonly end: bigint;
  readonly pages: Page[];
  next: number;
}

export interface Owner {
  readonly name: string;
  ranges: Map<bigint, Range>;
  hints: number;
  bytes: number;
  /**
   * True if hints were refused because of a byte limit. No more hints are accepted until half of
   * the limit is free.
   */
  isFull: boolean;
}

/** Returns the entry for a member that has no hints yet. */
export const newOwner = (name: string): Owner => ({
  name,
  ranges: new Map(),
  hints: 0,
  bytes: 0,
  isFull: false,
});
