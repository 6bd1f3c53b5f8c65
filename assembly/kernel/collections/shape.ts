// Layout of a collection in the record of its key. The value of a small collection is a leaf
// (leaf.ts). The value of a large collection is a root:
//
//    0 u8 kind, encoding flags << 4, and LARGE
//    4 u32 mark of the last reader (readers.ts)
//    8 tree of the elements (nodes.ts)
//   20 sorted sets: tree from members to scores
//   32 sorted sets: tree of removed members whose scores are still stored (types/gone-members.ts)
//   40 Bloom filters: u32 token of their cached blocks (types/filters/block-cache.ts)

import { COLLECTION } from "../../generated/collections";
import { FLAG_OBJECT, recordFlags, recordValue, recordValueLength } from "../records/record";
import { HASH, MODULE, MODULE_NUMBER_MASK } from "./kinds";
import { leafCount, leafFree } from "./leaf";
import { TREE_COUNT, TREE_HEIGHT } from "./nodes";
import { dropTree } from "./release";

export const LARGE: u32 = COLLECTION.large;
export const KIND_MASK: u32 = COLLECTION.kindMask;
const FLAGS_MASK: u32 = COLLECTION.flagsMask << COLLECTION.flagsShift;
export const MARK_AT: u32 = 4;
export const TREE_AT: u32 = 8;
export const SCORES_AT: u32 = COLLECTION.scores;
export const GONE_AT: u32 = 32;
export const FILTER_TOKEN_AT: u32 = 40;
export const ROOT_BYTES: u32 = 44;

/** Returns the encoding flags (types/encoding.ts) of the collection at an address. */
// @ts-ignore: decorator
@inline
export function flagsAt(root: u32): u32 {
  return (<u32>load<u8>(root) & FLAGS_MASK) >> 4;
}
// @ts-ignore: decorator
@inline
export function setFlagsAt(root: u32, flags: u32): void {
  store<u8>(root, <u8>((load<u8>(root) & ~FLAGS_MASK) | (flags << 4)));
}

/** Returns the kind of collection that a record holds. */
export function kindOf(record: u32): u32 {
  const first = <u32>load<u8>(recordValue(record));
  return first & ((first & KIND_MASK) == MODULE ? KIND_MASK | MODULE_NUMBER_MASK : KIND_MASK);
}

/** Returns true if a record holds a large collection. */
export function isLargeAt(record: u32): bool {
  return (recordFlags(record) & FLAG_OBJECT) != 0 && (load<u8>(recordValue(record)) & LARGE) != 0;
}

/** Returns the number of elements in a record's collection. */
export function sizeAt(record: u32): u32 {
  const value = recordValue(record);
  return load<u8>(value) & LARGE ? load<u32>(value, TREE_AT + TREE_COUNT) : leafCount(value);
}

/** Returns true if a record holds a hash with fields that expire. */
export function hasExpiringFields(record: u32): bool {
  return isLargeAt(record) && kindOf(record) == HASH && load<u32>(recordValue(record), SCORES_AT) != 0;
}

/** Frees the memory that a deleted record's collection holds outside the record. */
export function freeCollection(record: u32): void {
  const value = recordValue(record);
  if (!(load<u8>(value) & LARGE)) {
    leafFree(value, value + recordValueLength(record));
    return;
  }
  freeTree(value + TREE_AT, load<u32>(value, MARK_AT));
  freeTree(value + SCORES_AT, load<u32>(value, MARK_AT));
  freeTree(value + GONE_AT, load<u32>(value, MARK_AT));
}

/** Frees a tree. `mark` is the mark of the collection's last reader. */
export function freeTree(tree: u32, mark: u32): void {
  dropTree(load<u32>(tree), load<u32>(tree, TREE_HEIGHT), load<u32>(tree, TREE_COUNT), mark);
}
