// What a collection is in the record of its key. A small one is a leaf (leaf.ts) that is the value;
// a large one has a root there:
//
//    0 u8 kind, flags of the encoding << 4, and LARGE   4 u32 mark of its last reader (readers.ts)   8 tree of the elements   20 of a sorted set: tree from members to
//   scores (nodes.ts)   32 of a sorted set: tree of members that are gone, and whose scores are still there (types/gone-members.ts)

import { FLAG_OBJECT, recordFlags, recordValue, recordValueLength } from "../records/record";
import { HASH } from "./kinds";
import { leafCount, leafFree } from "./leaf";
import { TREE_COUNT, TREE_HEIGHT } from "./nodes";
import { keepTree } from "./readers";
import { releaseTree } from "./release";

export const LARGE: u32 = 0x80;
export const KIND_MASK: u32 = 0x07;
const FLAGS_MASK: u32 = 0x30;
export const MARK_AT: u32 = 4;
export const TREE_AT: u32 = 8;
export const SCORES_AT: u32 = 20;
export const GONE_AT: u32 = 32;
export const ROOT_BYTES: u32 = 44;

/** The flags of the encoding (types/encoding.ts) of what lies at an address. */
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

/** Which collection a record holds. */
export function kindOf(record: u32): u32 {
  return <u32>load<u8>(recordValue(record)) & KIND_MASK;
}

/** Whether a record holds a large collection. */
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

/** Frees what the collection of a record that goes has beside it. */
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

/** Frees a tree of a collection whose last reader has this mark. */
export function freeTree(tree: u32, mark: u32): void {
  const top = load<u32>(tree);
  const height = load<u32>(tree, TREE_HEIGHT);
  if (!keepTree(top, height, load<u32>(tree, TREE_COUNT), mark)) releaseTree(top, height);
}
