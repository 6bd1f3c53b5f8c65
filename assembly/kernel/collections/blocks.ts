// Block allocator for the parts of large collections. Each page is divided into blocks of one size,
// and is freed when none of its blocks is in use. Compaction moves blocks off sparse pages
// (table/block-walk.ts), so the address of a block is valid only as long as that of a record.
//
//   block   0 u32 total size in bytes   4 u32 age (readers.ts)   8 the owner's data
//   page    0 u32 next and 4 u32 previous page of this size class with a free block
//           8 u32 first free block (free blocks are linked at offset 4)
//          12 u32 number of free blocks   16 u32 offset of the first never-used block   32 blocks
//
// Sizes up to 1 KiB are multiples of 64 bytes. For larger sizes, a page is divided into as many
// equal blocks as fit. A block that is larger than a page is a run of pages.

import { FILTER } from "../../generated/filters";
import { freePages, hasPagesBelow, PAGE_BYTES, takePages } from "../memory/pages";
import { requestMaintenance } from "../records/arena";
import { age, isRead, keepBlock, mark } from "./readers";
import { countStep } from "../progress";
import { RING } from "../features";
import { blockLogLength, forgetBlock, logNewBlock, logsBlocks, retainBlock, saveBlock, setLogsBlocks } from "./block-log";

const PAGE_HEADER: u32 = 32;
const PAGE_ROOM: u32 = PAGE_BYTES - PAGE_HEADER;
const STEP_BYTES: u32 = 64;
const MAX_STEPPED: u32 = 1024;
const CLASSES: u32 = 128;
/** A page is sparse if its free blocks take more than this. */
const SPARSE_BYTES: u32 = PAGE_BYTES / 10;

/** For each size class, the first page with a free block, or 0. */
const pagesWithRoom: usize = memory.data(128 * 4, 16);

/** Total size of the allocated blocks, and the number of pages that hold them. */
export let blockBytes: u64 = 0;
export let blockPages: u32 = 0;

/** Counts the events that may move tree elements. While it is unchanged, no element has moved. */
export let blockTurns: u32 = 0;

/** The value of vacatedFrom while no pages are vacated. */
export const NO_ADDRESS: u32 = 0xffffffff;
/** Compaction is moving the blocks at this address and above to lower pages. */
let vacatedFrom: u32 = NO_ADDRESS;

let isFilterBlockFreed: bool = false;

/** Returns true if a block that may have held a full block of a Bloom filter was freed since the last call. */
export function takeFilterBlockFreed(): bool {
  const isFreed = isFilterBlockFreed;
  isFilterBlockFreed = false;
  return isFreed;
}

/** Resets the allocator. The pages must already have been freed by pagesInit(). */
export function blocksInit(): void {
  memory.fill(pagesWithRoom, 0, CLASSES * 4);
  blockBytes = 0;
  blockPages = 0;
  vacatedFrom = NO_ADDRESS;
}

/** Returns the size of the block that is allocated for `bytes` bytes. */
export function blockSize(bytes: u32): u32 {
  if (bytes <= MAX_STEPPED) return (bytes + STEP_BYTES - 1) & ~(STEP_BYTES - 1);
  const whole = (bytes + 7) & ~7;
  if (whole <= PAGE_ROOM) return (PAGE_ROOM / (PAGE_ROOM / whole)) & ~7;
  return (bytes + PAGE_BYTES - 1) & ~(PAGE_BYTES - 1);
}

// @ts-ignore: decorator
@inline
function classAt(size: u32): usize {
  return pagesWithRoom + ((size <= MAX_STEPPED ? size / STEP_BYTES - 1 : MAX_STEPPED / STEP_BYTES - 1 + PAGE_ROOM / size) << 2);
}

/** Allocates a block of `bytes` bytes, including its header. Returns 0 at the memory ceiling. */
export function takeBlock(bytes: u32): u32 {
  countStep();
  blockTurns++;
  const size = blockSize(bytes);
  let block: u32;
  if (size >= PAGE_BYTES) {
    block = takePages(size >> 16, 1);
    if (block == 0) return 0;
    blockPages += size >> 16;
    requestMaintenance(size);
  } else {
    const first = classAt(size);
    if (load<u32>(first) == 0 && !openPage(first, size)) return 0;
    const page = load<u32>(first);
    block = load<u32>(page, 8);
    if (block != 0) {
      store<u32>(page, load<u32>(block, 4), 8);
    } else {
      block = page + load<u32>(page, 16);
      store<u32>(page, load<u32>(page, 16) + size, 16);
    }
    const free = load<u32>(page, 12) - 1;
    store<u32>(page, free, 12);
    if (free == 0) unlink(first, page);
  }
  store<u32>(block, size);
  store<u32>(block, age, 4);
  blockBytes += size;
  if (!RING && logsBlocks) logNewBlock(block);
  return block;
}

/** Puts an empty page at the start of the list `first`. Returns false at the memory ceiling. */
function openPage(first: usize, size: u32): bool {
  const page = takePages(1, 1);
  if (page == 0) return false;
  blockPages++;
  requestMaintenance(PAGE_BYTES);
  link(first, page);
  store<u32>(page, 0, 8);
  store<u32>(page, PAGE_ROOM / size, 12);
  store<u32>(page, PAGE_HEADER, 16);
  return true;
}

/** Adds a page to the list of pages with a free block, after the page `previous` or at the start. */
function link(first: usize, page: u32, previous: u32 = 0): void {
  const reference = previous == 0 ? first : previous;
  const next = load<u32>(reference);
  store<u32>(page, next);
  store<u32>(page, previous, 4);
  if (next != 0) store<u32>(next, page, 4);
  store<u32>(reference, page);
}

/** Removes a page from the list of pages with a free block. */
function unlink(first: usize, page: u32): void {
  const next = load<u32>(page);
  const previous = load<u32>(page, 4);
  if (next != 0) store<u32>(next, previous, 4);
  if (previous != 0) store<u32>(previous, next);
  else store<u32>(first, next);
}

/** Frees a block. If a reader or the undo log may still need the block, it is freed later. */
export function giveBlock(block: u32): void {
  blockTurns++;
  if (load<u32>(block) - FILTER.blockBytes - 1 < STEP_BYTES) isFilterBlockFreed = true;
  if (!RING && logsBlocks && retainBlock(block, mark)) return;
  if (!RING && blockLogLength != 0) forgetBlock(block);
  if (isRead(block)) {
    keepBlock(block);
    return;
  }
  const size = load<u32>(block);
  blockBytes -= size;
  if (size >= PAGE_BYTES) {
    blockPages -= size >> 16;
    freePages(block, size >> 16);
    return;
  }
  const page = block & ~(PAGE_BYTES - 1);
  const first = classAt(size);
  const free = load<u32>(page, 12) + 1;
  // A page that is being vacated must not become the page that is filled next.
  if (free == 1) link(first, page, page >= vacatedFrom ? load<u32>(first) : 0);
  if (free == PAGE_ROOM / size) {
    unlink(first, page);
    blockPages--;
    freePages(page, 1);
    return;
  }
  store<u32>(page, free, 12);
  store<u32>(block, load<u32>(page, 8), 4);
  store<u32>(page, block, 8);
}

// ---- For the undo log

/** An element up to this size lies in a block that shares its page with others. */
export const MAX_SHARING_BYTES: u32 = PAGE_ROOM / 4;

/** Copies the block around an address to the undo log. The block must be smaller than a page. */
export function saveBlockAround(address: u32): void {
  const first = (address & ~(PAGE_BYTES - 1)) + PAGE_HEADER;
  const size = load<u32>(first);
  saveBlock(address - ((address - first) % size), size);
}

/** Invalidates all cached addresses of elements. */
export function noteBlocksMoved(): void {
  blockTurns++;
  isFilterBlockFreed = true;
}

// ---- For compaction

/** Returns the number of pages that takeBlock() is filling, which is at most one for each size. */
export function fillingPages(): u32 {
  let count: u32 = 0;
  for (let index: u32 = 0; index < CLASSES; index++) count += <u32>(load<u32>(pagesWithRoom + (index << 2)) != 0);
  return count;
}

/**
 * Returns true if a block's page is sparse, and another page is being filled. Moving all such blocks
 * leaves each sparse page either full or free, and needs no new page.
 */
export function isOnSparsePage(block: u32): bool {
  const size = load<u32>(block);
  const page = block & ~(PAGE_BYTES - 1);
  return size < PAGE_BYTES && load<u32>(page, 12) * size > SPARSE_BYTES && page != load<u32>(classAt(size));
}

/** Selects the blocks that prepareMoveDown() accepts. `address` is that of a page, or NO_ADDRESS. */
export function vacateFrom(address: u32): void {
  vacatedFrom = address;
}

/** Returns true if a block is to be vacated, and moveBlock() will put it on a page that is not. */
export function prepareMoveDown(block: u32): bool {
  if (block < vacatedFrom) return false;
  const size = load<u32>(block);
  if (size >= PAGE_BYTES) return hasPagesBelow(block, size >> 16, 1);
  const first = classAt(size);
  const page = load<u32>(first);
  return (page != 0 && page < vacatedFrom) || (hasPagesBelow(vacatedFrom, 1, 1) && openPage(first, size));
}

/** Moves a block that no reader needs, and returns its address. It stays if there is no memory. */
export function moveBlock(block: u32): u32 {
  const size = load<u32>(block);
  // The block belongs to no key of the undo log, even if a script's write needs the memory.
  const wasLogging = !RING && setLogsBlocks(false);
  const moved = takeBlock(size);
  if (moved != 0) {
    memory.copy(moved + 8, block + 8, size - 8);
    giveBlock(block);
  }
  if (!RING) setLogsBlocks(wasLogging);
  return moved == 0 ? block : moved;
}
