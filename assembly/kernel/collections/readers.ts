// Snapshot reads of large collections. A reader iterates in steps while other commands write, and
// sees the collection as it was when the reader started. The collection's root then has a mark
// (shape.ts). Readers may need any block whose age is at most the mark. Writers copy such blocks
// first (ownWay() in nodes.ts), and freed blocks are retained until no reader is left.

import { ageOf } from "./block-log";

/** Approximate limit on retained bytes. Beyond it, readers lose their snapshots and restart. */
const MOST_KEPT: u64 = 64 * 1024 * 1024;
/** Estimated size of an element of a deleted collection. */
const ELEMENT_BYTES: u32 = 32;

/** Incremented for each new reader. A block stores the value at its allocation at offset 4. */
export let age: u32 = 1;
/** The mark of the open collection, or 0 if it has no reader. */
export let mark: u32 = 0;
/** Number of times that readers have lost their snapshots. */
export let losses: u32 = 0;
/** Number of times that the last reader has ended. */
export let readingPeriods: u32 = 0;

let readers: u32 = 0;
/** The readers with lower marks have all ended. */
let firstMark: u32 = 0;
/** Head (newest) and tail (oldest) of the list of retained blocks, linked at offset 4. */
let kept: u32 = 0;
let oldest: u32 = 0;
/** Retained trees, linked at offset 4, with the height at offset 12. */
let trees: u32 = 0;
let keptBytes: u64 = 0;
/** The bytes that the current readers may retain in addition to MOST_KEPT. */
let allowance: u64 = 0;
/** Formerly retained blocks and trees that can now be freed. */
let loose: u32 = 0;
let looseTrees: u32 = 0;

export function readersInit(): void {
  age = 1;
  mark = 0;
  losses = 0;
  readers = 0;
  kept = 0;
  trees = 0;
  keptBytes = 0;
  allowance = 0;
  loose = 0;
  looseTrees = 0;
}

/** Sets the mark of the collection that is being opened. */
// @ts-ignore: decorator
@inline
export function openMark(value: u32): void {
  mark = readers != 0 ? value : 0;
}

/** Returns true if a reader may need this block of the open collection. */
// @ts-ignore: decorator
@inline
export function isRead(block: u32): bool {
  return mark != 0 && ageOf(block) <= mark;
}

/** Returns true if the collection with this mark may have a reader. */
export function hasReader(markOf: u32): bool {
  return readers != 0 && markOf >= firstMark;
}

/** Registers a reader and returns the mark for its collection. */
export function beginReading(): u32 {
  if (readers++ == 0) firstMark = age;
  return age++;
}

/** Unregisters a reader. `after` is the value of `losses` when the reader started. */
export function endReading(after: u32): void {
  if (after == losses && --readers == 0) letGo();
}

/** Raises the limit on retained bytes for a current reader, or lowers it again if `bytes` is negative. */
export function allowKept(bytes: f64): void {
  allowance += <u64>(<i64>bytes);
}

/** Retains a freed block for the readers. */
export function keepBlock(block: u32): void {
  if (kept == 0) oldest = block;
  store<u32>(block, kept, 4);
  kept = block;
  keptBytes += load<u32>(block);
  if (keptBytes > MOST_KEPT + allowance) forgetReaders();
}

/** Retains a deleted tree if its collection has a mark. Returns true if the tree was retained. */
export function keepTree(block: u32, height: u32, elements: u32, markOf: u32): bool {
  if (readers == 0 || markOf == 0 || block == 0) return false;
  store<u32>(block, trees, 4);
  store<u32>(block, height, 12);
  trees = block;
  keptBytes += <u64>elements * ELEMENT_BYTES;
  if (keptBytes > MOST_KEPT + allowance) forgetReaders();
  return true;
}

/** Drops all snapshots, so that every reader restarts. */
export function forgetReaders(): void {
  if (readers == 0) return;
  readers = 0;
  losses++;
  letGo();
}

/**
 * Drops all snapshots to reclaim the memory that they retain. Returns false if they retain none.
 */
export function freeKept(): bool {
  if (kept == 0 && trees == 0) return false;
  forgetReaders();
  return true;
}

function letGo(): void {
  readingPeriods++;
  mark = 0;
  keptBytes = 0;
  allowance = 0;
  if (kept != 0) {
    store<u32>(oldest, loose, 4);
    loose = kept;
    kept = 0;
  }
  while (trees != 0) {
    const tree = trees;
    trees = load<u32>(tree, 4);
    store<u32>(tree, looseTrees, 4);
    looseTrees = tree;
  }
}

export function hasLoose(): bool {
  return loose != 0 || looseTrees != 0;
}

/** Returns a tree that can be freed, or 0. Its height is at offset 12. */
export function takeLooseTree(): u32 {
  const tree = looseTrees;
  if (tree != 0) looseTrees = load<u32>(tree, 4);
  return tree;
}

/** Returns a block that can be freed, or 0. */
export function takeLoose(): u32 {
  const block = loose;
  if (block != 0) loose = load<u32>(block, 4);
  return block;
}
