// Kinds of collections, and of the trees that they consist of.

export const HASH: u32 = 1;
export const SET: u32 = 2;
export const SORTED_SET: u32 = 3;
export const LIST: u32 = 4;
export const STREAM: u32 = 5;
/** The tree of a large sorted set that maps members to scores. */
export const SCORES: u32 = 7;

/** Returns true if the elements of this kind have values. */
// @ts-ignore: decorator
@inline
export function hasValues(kind: u32): bool {
  return (kind & 1) != 0;
}

/**
 * Returns true if trees of this kind are ordered by the hash of the element name. Elements within a
 * leaf are unordered.
 */
// @ts-ignore: decorator
@inline
export function isHashed(kind: u32): bool {
  return kind == HASH || kind == SET || kind == SCORES;
}
