/**
 * A stamp: a hybrid logical clock value and the node that issued it. It is a pair of numbers, so
 * that structures with many stamps need no BigInt for each.
 */
export interface Stamp {
  /** Milliseconds since the epoch: the upper 48 bits of the clock's value. */
  readonly ms: number;
  /**
   * An unsigned 32-bit number: the lower 16 bits of the clock value times 65,536, plus the node.
   */
  readonly tail: number;
}

/** Older than every issued stamp. */
export const OLDEST: Stamp = { ms: 0, tail: 0 };

/** Newer than every stamp. A request for data newer than this returns only a stamp. */
export const NEWEST: Stamp = { ms: Number.MAX_SAFE_INTEGER, tail: 0 };

/** Builds a stamp from a 64-bit clock value and a node. */
export function stampFrom(time: bigint, node: number): Stamp {
  return { ms: Number(time >> 16n), tail: Number(time & 0xffffn) * 0x10000 + node };
}

/** Returns the 64-bit clock value of a stamp. */
export function timeOf({ ms, tail }: Stamp): bigint {
  return (BigInt(ms) << 16n) | BigInt(tail >>> 16);
}

/** Returns the node that issued a stamp. */
export function nodeOf({ tail }: Stamp): number {
  return tail & 0xffff;
}

/**
 * Returns a negative number, 0 or a positive number if `one` is older than, equal to or newer than
 * `other`.
 */
export function compareStamps(one: Stamp, other: Stamp): number {
  return one.ms - other.ms || one.tail - other.tail;
}

export function isNewer(one: Stamp, other: Stamp): boolean {
  return compareStamps(one, other) > 0;
}

export function newerOf(one: Stamp, other: Stamp): Stamp {
  return isNewer(other, one) ? other : one;
}

/** Returns the next newer stamp. */
export function after({ ms, tail }: Stamp): Stamp {
  return tail === MAX_TAIL ? { ms: ms + 1, tail: 0 } : { ms, tail: tail + 1 };
}

/** Returns the next older stamp. The argument must not be OLDEST. */
export function before({ ms, tail }: Stamp): Stamp {
  return tail === 0 ? { ms: ms - 1, tail: MAX_TAIL } : { ms, tail: tail - 1 };
}

const MAX_TAIL = 0xffff_ffff;
