// Walks over the blocks of all collections, and moves those on sparse pages. Exactly one word refers
// to each block, and the walk passes it: the top of a tree, the child of a node, or a long element.
//
// While data is packed (pages.ts), the walk also moves the highest blocks, and the records that have
// their own pages, to lower addresses.
//
// Readers and the undo log have copies of such words, so their collections stay in place. So do the
// values in STAGING, which the host is working on. Cached searches depend on blockTurns.
//
// The position consists of indexes, not addresses, so any write may happen between two steps. A
// write can make the walk miss some blocks, which the next pass finds.

import { isOnSparsePage, moveBlock, prepareMoveDown } from "../collections/blocks";
import { blockReference } from "../collections/element";
import { elementAt, HAS_LONG, leafCount } from "../collections/leaf";
import { childCount, childReference, LEAF_AT, TREE_BYTES, TREE_HEIGHT, TREE_TOP } from "../collections/nodes";
import { hasReader, mark, openMark } from "../collections/readers";
import { isLargeAt, MARK_AT, ROOT_BYTES, TREE_AT } from "../collections/shape";
import { RING } from "../features";
import { packingBytes } from "../memory/pages";
import { moveLargeDown } from "../records/arena";
import { FLAG_OBJECT, recordFlags, recordSize, recordValue, recordValueLength } from "../records/record";
import { REMOVED_AT, stateOf } from "../records/state";
import { recordMoved } from "./detached";
import { usedDatabases } from "../records/databases";
import { slotRecord } from "./table";
import { SWEEP_SLOTS, tableSweep, tableSweepNext } from "./table-walk";
import { loggedKeyOf } from "./undo-log";
import { loneKeyOf } from "./lone-undo-log";

/** The cost of looking at a slot, and at a record or block. Moving a block costs its size. */
const SLOT_COST: i32 = 2;
const VISIT_COST: i32 = 64;
/** Larger records stay in place, because moving one cannot be interrupted. */
const MAX_MOVED_BYTES: u32 = 16 << 20;
const ROOT_TREES: u32 = (ROOT_BYTES - TREE_AT) / TREE_BYTES;
const MAX_HEIGHT: u32 = 16;

// The position: a run of slots, a slot in it, a tree of its record, and a child at each height.
let database: u32 = 0;
let hash: u32 = 0;
let slotIndex: u32 = 0;
let treeIndex: u32 = 0;
const childIndexes: usize = memory.data(16, 8);

let budget: i32 = 0;
let movesAll: bool = false;

/** The bytes that have moved since forgetWalked(), minus an eighth of all the work. */
export let walkProfit: i64 = 0;

export function forgetWalked(): void {
  walkProfit = 0;
}

export function blockWalkInit(): void {
  database = 0;
  hash = 0;
  slotIndex = 0;
  treeIndex = 0;
  memory.fill(childIndexes, 0, MAX_HEIGHT);
}

/**
 * Continues the pass for about `bytes` of work. Returns true at its end, after which the next pass
 * begins. With `all`, the blocks of dense pages move too, which lets tests find stale addresses.
 */
export function walkBlocks(bytes: u32, all: bool): bool {
  budget = bytes;
  movesAll = all;
  // giveBlock() must not retain blocks for the readers of the collection that happens to be open.
  const openedMark = mark;
  openMark(0);
  while (database < usedDatabases() && walkDatabase()) database++;
  openMark(openedMark);
  walkProfit -= (<i32>bytes - budget) >> 3;
  if (database < usedDatabases()) return false;
  blockWalkInit();
  return true;
}

// The following functions return false if they stop early because the budget is used up.

function walkDatabase(): bool {
  do {
    const first = tableSweep(database, hash);
    for (; first != 0 && slotIndex < SWEEP_SLOTS; slotIndex++) {
      const record = slotRecord(first + (slotIndex << 3));
      if (budget <= 0 || (record != 0 && !walkRecord(record))) return false;
      if (packingBytes != 0 && record != 0) packRecord(record);
      treeIndex = 0;
      budget -= record == 0 ? SLOT_COST : VISIT_COST;
    }
    slotIndex = 0;
    hash = first == 0 ? 0 : tableSweepNext(database, hash);
  } while (hash != 0);
  return true;
}

function packRecord(record: u32): void {
  const size = recordSize(record);
  const moved = size > MAX_MOVED_BYTES ? 0 : moveLargeDown(record, size);
  if (moved == 0) return;
  recordMoved(record, moved);
  countMoved(size);
}

function countMoved(bytes: u32): void {
  budget -= bytes;
  walkProfit += bytes;
}

function walkRecord(record: u32): bool {
  if (!(recordFlags(record) & FLAG_OBJECT) || (RING ? loggedKeyOf(record) : loneKeyOf(record)) != 0) return true;
  const value = recordValue(record);
  if (isLargeAt(record)) {
    if (hasReader(load<u32>(value, MARK_AT))) return true;
    for (; treeIndex < ROOT_TREES; treeIndex++) {
      if (!walkTree(value + TREE_AT + treeIndex * TREE_BYTES)) return false;
    }
  } else if (treeIndex < ROOT_TREES) {
    visitLongElements(value, value + recordValueLength(record));
    treeIndex = ROOT_TREES;
  }
  return !RING || walkTree(stateOf(record) + REMOVED_AT);
}

function walkTree(tree: u32): bool {
  return load<u32>(tree, TREE_TOP) == 0 || walkSubtree(tree + TREE_TOP, load<u32>(tree, TREE_HEIGHT));
}

function walkSubtree(reference: u32, height: u32): bool {
  if (budget <= 0) return false;
  const block = load<u32>(reference);
  if (height == 0) {
    visitLongElements(block + LEAF_AT, block + load<u32>(block));
  } else {
    const position = childIndexes + height;
    for (let index = <u32>load<u8>(position); index < childCount(block); index++) {
      store<u8>(position, <u8>index);
      if (!walkSubtree(childReference(block, index), height - 1)) return false;
    }
    store<u8>(position, 0);
  }
  visit(reference);
  return true;
}

function visitLongElements(leaf: u32, end: u32): void {
  if (!(load<u8>(leaf) & HAS_LONG)) return;
  for (let index: u32 = 0; index < leafCount(leaf); index++) {
    const reference = blockReference(elementAt(leaf, end, index));
    if (reference != 0) visit(reference);
  }
}

/** Moves the block whose address is stored at `reference`, if its page is sparse or being vacated. */
function visit(reference: u32): void {
  const block = load<u32>(reference);
  budget -= VISIT_COST;
  if (!prepareMoveDown(block) && !movesAll && !isOnSparsePage(block)) return;
  countMoved(load<u32>(block));
  store<u32>(reference, moveBlock(block));
}
