// Ends the undo log of blocks (block-log.ts): either frees what it has retained, or restores the blocks.

import {
  BLOCK_ENTRY_BYTES,
  blockEntryAt,
  blockLogLength,
  breakLog,
  copyAt,
  ENTRY_TYPE,
  FIRST_FIELD,
  FREED_BLOCK,
  FREED_TREE,
  NEW_BLOCK,
  SAVED_BLOCK,
  SECOND_FIELD,
  THIRD_FIELD,
} from "./block-log";
import { giveBlock, noteBlocksMoved } from "./blocks";
import { forgetReaders, mark, openMark } from "./readers";
import { dropTree } from "./release";

/** Makes the changes final. The entry that saves a block always precedes the entry that frees it. */
export function commitBlocks(): void {
  breakLog();
  const opened = mark;
  for (let offset: u32 = 0; offset < blockLogLength; offset += BLOCK_ENTRY_BYTES) {
    const entry = blockEntryAt(offset);
    const block = load<u32>(entry);
    const type = load<u32>(entry, ENTRY_TYPE);
    const first = load<u32>(entry, FIRST_FIELD);
    // restoreBlocks() has consumed the entry.
    if (block == 0) continue;
    store<u32>(entry, 0);
    if (type <= SAVED_BLOCK) {
      store<u32>(block, first, 4);
    } else if (type == FREED_BLOCK) {
      openMark(first);
      giveBlock(block);
    } else if (type == FREED_TREE) {
      dropTree(block, load<u32>(entry, SECOND_FIELD), load<u32>(entry, THIRD_FIELD), first);
    }
  }
  openMark(opened);
}

/** Restores the saved blocks, and frees the new blocks. The caller restores the records that refer to them. */
export function restoreBlocks(): void {
  breakLog();
  if (blockLogLength == 0) return;
  forgetReaders();
  openMark(0);
  noteBlocksMoved();
  for (let offset: u32 = 0; offset < blockLogLength; offset += BLOCK_ENTRY_BYTES) {
    const entry = blockEntryAt(offset);
    const block = load<u32>(entry);
    const type = load<u32>(entry, ENTRY_TYPE);
    store<u32>(entry, 0);
    if (type == NEW_BLOCK) {
      giveBlock(block);
    } else if (type == SAVED_BLOCK) {
      memory.copy(block, copyAt(load<u32>(entry, SECOND_FIELD)), load<u32>(entry, THIRD_FIELD));
      store<u32>(block, load<u32>(entry, FIRST_FIELD), 4);
    }
  }
}
