// Kinds of collections, and of the trees that they consist of.

export const HASH: u32 = 1;
export const SET: u32 = 2;
export const SORTED_SET: u32 = 3;
export const LIST: u32 = 4;
export const STREAM: u32 = 5;
/** The tree of a large sorted set that leads from members to scores. */
export const SCORES: u32 = 7;

/** Whether elements have values. */
// @ts-ignore: decorator
@inline
export function hasValues(kind: u32): bool {
  return (kind & 1) != 0;
}

/**
 * Whether a tree is in the order of its elements' names by their hashes; within a leaf they have
 * none.
 */
// @ts-ignore: decorator
@inline
export function isHashed(kind: u32): bool {
  return kind == HASH || kind == SET || kind == SCORES;
}
