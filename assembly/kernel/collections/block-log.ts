// The undo log of blocks, for a script on a standalone node or in a strict database. While the script
// writes, a block is copied before its first change, and older blocks are not freed. Undoing therefore
// restores every block at its former address (block-undo.ts).
//
//   entry   0 u32 block   4 u32 type   8 the fields of the type:
//           NEW_BLOCK     u32 age
//           SAVED_BLOCK   u32 age, u32 offset of the copy, u32 length of the copy
//           FREED_BLOCK   u32 mark of the collection's reader
//           FREED_TREE    u32 mark of the collection's reader, u32 height, u32 elements
//           UNUSED        u32 offset of the next unused entry
//
// A new or saved block has the offset of its entry in place of its age. The entry confirms this by
// pointing back at the block.

import { RING } from "../features";
import { bufferClear, bufferInit, bufferLength, bufferStart, bufferTake } from "../memory/buffer";
import { isSmall } from "../memory/pages";

export const NEW_BLOCK: u32 = 0;
export const SAVED_BLOCK: u32 = 1;
export const FREED_BLOCK: u32 = 2;
export const FREED_TREE: u32 = 3;
const UNUSED: u32 = 4;

export const BLOCK_ENTRY_BYTES: u32 = 32;
export const ENTRY_TYPE: u32 = 4;
export const FIRST_FIELD: u32 = 8;
export const SECOND_FIELD: u32 = 12;
export const THIRD_FIELD: u32 = 16;

const AGE_AT: u32 = 4;
const NONE: u32 = u32.MAX_VALUE;
/** The memory that undoing may cost, and the same in an isolate that several nodes share. */
const BUDGET_BYTES: u32 = 256 * 1024 * 1024;
const SMALL_BUDGET_BYTES: u32 = 8 * 1024 * 1024;
/** Estimated size of an element of a deleted collection. */
const ELEMENT_BYTES: u32 = 32;

const entries: u32 = <u32>memory.data(12, 4);
/** The copies of blocks, and the log of keys (table/lone-undo-log.ts). */
const copies: u32 = <u32>memory.data(12, 4);
let firstUnused: u32 = NONE;
/** The size of the blocks that the script has allocated and not freed. */
let newBytes: u64 = 0;

/** The length of the entries, in bytes. */
export let blockLogLength: u32 = 0;
/** The estimated size of the blocks that are retained for undoing. */
export let retainedBytes: u64 = 0;
/** True while the log has all writes of the running script. */
export let canUndo: bool = false;
/** True while the blocks that change belong to a logged key. */
export let logsBlocks: bool = false;

export function blockLogInit(): void {
  bufferInit(entries);
  bufferInit(copies);
  clearBlockLog();
}

export function beginBlockLog(): void {
  canUndo = true;
}

/** Stops logging, so that the script can no longer be undone. */
export function breakLog(): void {
  canUndo = false;
  logsBlocks = false;
}

export function clearBlockLog(): void {
  breakLog();
  bufferClear(entries);
  bufferClear(copies);
  blockLogLength = 0;
  firstUnused = NONE;
  newBytes = 0;
  retainedBytes = 0;
}

/** Sets `logsBlocks`, and returns its former value. */
// @ts-ignore: decorator
@inline
export function setLogsBlocks(logs: bool): bool {
  const before = logsBlocks;
  logsBlocks = logs && canUndo;
  return before;
}

function budgetBytes(): u32 {
  return isSmall() ? SMALL_BUDGET_BYTES : BUDGET_BYTES;
}

/** Extends one of the two buffers. Returns 0, and breaks the log, beyond the budget. */
function take(buffer: u32, bytes: u32): u32 {
  const at =
    <u64>blockLogLength + bufferLength(copies) + bytes <= budgetBytes()
      ? bufferTake(buffer, bytes)
      : 0;
  if (at == 0) breakLog();
  return at;
}

/** Reserves space for a copy, and returns its offset. Returns 0, and breaks the log, beyond the budget. */
export function takeCopy(bytes: u32): u32 {
  const length = bufferLength(copies);
  const offset = max<u32>(length, 8);
  return take(copies, offset - length + ((bytes + 7) & ~7)) == 0 ? 0 : offset;
}

/** Returns the address of a copy. It is valid until the next takeCopy(). */
// @ts-ignore: decorator
@inline
export function copyAt(offset: u32): u32 {
  return bufferStart(copies) + offset;
}

// @ts-ignore: decorator
@inline
export function blockEntryAt(offset: u32): u32 {
  return bufferStart(entries) + offset;
}

/** Returns the address of a new entry, or 0. Only new blocks reuse entries, so the others stay in order. */
function addEntry(block: u32, type: u32, first: u32): u32 {
  let entry: u32;
  if (type == NEW_BLOCK && firstUnused != NONE) {
    entry = blockEntryAt(firstUnused);
    firstUnused = load<u32>(entry, FIRST_FIELD);
  } else {
    entry = take(entries, BLOCK_ENTRY_BYTES);
    if (entry == 0) return 0;
    blockLogLength += BLOCK_ENTRY_BYTES;
  }
  store<u32>(entry, block);
  store<u32>(entry, type, ENTRY_TYPE);
  store<u32>(entry, first, FIRST_FIELD);
  if (type <= SAVED_BLOCK) store<u32>(block, entry - blockEntryAt(0), AGE_AT);
  return entry;
}

/** Returns the entry of a new or saved block, or 0. */
// @ts-ignore: decorator
@inline
function entryOf(block: u32): u32 {
  const offset = load<u32>(block, AGE_AT);
  if (RING || offset >= blockLogLength || offset & (BLOCK_ENTRY_BYTES - 1)) return 0;
  const entry = blockEntryAt(offset);
  return load<u32>(entry) == block && load<u32>(entry, ENTRY_TYPE) <= SAVED_BLOCK ? entry : 0;
}

/** Returns the age of a block. See readers.ts. */
export function ageOf(block: u32): u32 {
  const entry = entryOf(block);
  return entry == 0 ? load<u32>(block, AGE_AT) : load<u32>(entry, FIRST_FIELD);
}

export function logNewBlock(block: u32): void {
  if (addEntry(block, NEW_BLOCK, load<u32>(block, AGE_AT)) != 0) newBytes += load<u32>(block);
}

/** Copies the first `bytes` bytes of a block that is about to change, unless it is new or has been copied. */
export function saveBlock(block: u32, bytes: u32): void {
  if (!logsBlocks || entryOf(block) != 0) return;
  const offset = takeCopy(bytes);
  const entry = offset == 0 ? 0 : addEntry(block, SAVED_BLOCK, load<u32>(block, AGE_AT));
  if (entry == 0) return;
  memory.copy(copyAt(offset), block, bytes);
  store<u32>(entry, offset, SECOND_FIELD);
  store<u32>(entry, bytes, THIRD_FIELD);
}

/** Called before a block is freed. Returns true if the log retains it instead. */
export function retainBlock(block: u32, mark: u32): bool {
  const entry = entryOf(block);
  const isNew = entry != 0 && load<u32>(entry, ENTRY_TYPE) == NEW_BLOCK;
  if (isNew || addEntry(block, FREED_BLOCK, mark) == 0) return false;
  retainedBytes += load<u32>(block);
  return true;
}

/** Called before a tree is freed. Returns true if the log retains it instead. */
export function retainTree(top: u32, height: u32, elements: u32, mark: u32): bool {
  // A script that creates and deletes collections in a loop must not fill the memory.
  if (newBytes > budgetBytes()) breakLog();
  const entry = logsBlocks ? addEntry(top, FREED_TREE, mark) : 0;
  if (entry == 0) return false;
  store<u32>(entry, height, SECOND_FIELD);
  store<u32>(entry, elements, THIRD_FIELD);
  retainedBytes += <u64>elements * ELEMENT_BYTES;
  return true;
}

/** Removes the entry of a block that is really freed, and gives the block its age back. */
export function forgetBlock(block: u32): void {
  const entry = entryOf(block);
  if (entry == 0) return;
  if (logsBlocks && load<u32>(entry, ENTRY_TYPE) == NEW_BLOCK) newBytes -= load<u32>(block);
  else breakLog();
  store<u32>(block, load<u32>(entry, FIRST_FIELD), AGE_AT);
  store<u32>(entry, UNUSED, ENTRY_TYPE);
  store<u32>(entry, firstUnused, FIRST_FIELD);
  firstUnused = entry - blockEntryAt(0);
}
