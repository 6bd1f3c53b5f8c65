/** The hints of one member, as HintStore keeps them. */

export interface Page {
  readonly number: number;
  readonly writtenAt: number;
  hints: number;
  bytes: number;
  /** Ms of the oldest stamp. */
  oldestMs: number;
  /** Its bytes while it is filled. */
  open: Uint8Array | undefined;
  /** Whether the Persistence has all of it, or is about to. */
  isSaved: boolean;
}

/** The hints of one member for one range of the ring, oldest page first. */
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
  /** It has had to be refused hints for lack of room: it gets none before half of that is free. */
  isFull: boolean;
}

/** A member for which nothing is kept yet. */
export const newOwner = (name: string): Owner => ({
  name,
  ranges: new Map(),
  hints: 0,
  bytes: 0,
  isFull: false,
});
