// The page allocator, which is the only code that grows linear memory. A page is 64 KiB. Runs of
// pages are allocated first-fit from the lowest address, so that freed runs are reused before the
// memory grows.
//
//   0 ........... __heap_base ............................... limit
//   static tables | pages, from the first whole page onwards  | one spare page, never allocated
//
// pageMap holds one byte per page: 0 for free, 1 for allocated. Because of the spare page, code can
// read up to 64 KiB past the end of a region without a trap.
//
// Writes are refused at the ceiling (the memory limit). On a node with a disk, they are refused
// earlier, which leaves a reserve for persistence. If the reserve is too small, persistence lifts
// the ceiling (liftCeiling()), because the alternative is to lose acknowledged data.
//
// A page stays resident once it has been used. Beyond the budget (setMemoryBudget()), compaction
// therefore works harder, and also packs the data at low addresses if the free runs are too short.

import { RING } from "../features";
import { beforeFilling } from "../progress";

export const PAGE_BYTES: u32 = 65536;
/** The number of pages that wasm32 can address, minus a margin so that addresses never overflow. */
export const MAX_PAGES: u32 = 65520;
/**
 * The minimum number of pages by which the memory grows. Growing is expensive because it detaches
 * the host's views and may trigger garbage collection. A small memory doubles instead, because
 * growing by 32 MB at once makes V8 collect garbage, which would delay the start of a node.
 */
const GROW_PAGES: u32 = 512;
const FIRST_GROW_PAGES: u32 = 64;

/** The reserve for persistence is an eighth of the ceiling, and at most 256 MiB. */
const RESERVE_SHIFT: u32 = 3;
const MAX_RESERVE_PAGES: u32 = 4096;
/**
 * The pages that a node needs in addition to its data to start and to serve clients. They hold
 * contexts, links and buffers.
 */
const WORKING_PAGES: u32 = 128;

/** So few free pages are not worth packing. */
const FEW_IDLE_PAGES: u32 = 16;

const NO_BUDGET: u32 = 0xffffffff;

const pageMap: usize = memory.data(65536, 16);

let ceilingPages: u32 = MAX_PAGES;
/** If loaded data reaches the ceiling, the end of that data plus WORKING_PAGES. Otherwise 0. */
let loadedPages: u32 = 0;
let hasReserve: bool = false;
let isLifted: bool = false;
/**
 * Limits computed by updateLimits(). takePages() allocates only below `limitPages`, and writes are
 * refused at `writeLimitPages`.
 */
let limitPages: u32 = MAX_PAGES;
let writeLimitPages: u32 = MAX_PAGES;
let firstPage: u32 = 0;
/** The page at which searches start. All lower pages are allocated. */
let hint: u32 = 0;
/** The number of allocated pages. */
export let takenPages: u32 = 0;
/** The number of allocated pages that hold long input. See countInputPages(). */
let inputPages: u32 = 0;

/** The page after the highest one that has ever been allocated. */
let endPage: u32 = 0;
let budgetPages: u32 = NO_BUDGET;
/** The bytes that writes may still allocate before packing ends, or 0 while nothing is packed. */
export let packingBytes: u32 = 0;
/** Counts the allocations that found no run although enough pages were free, and so started packing. */
export let misfits: u32 = 0;

let hasStartedSmall: bool = false;

/**
 * Makes a kernel use as little memory as its data allows, because it shares an isolate
 * with many others. Its buffers and its first segment are smaller, and its memory grows in small
 * steps. Call this before pagesInit().
 */
export function startSmall(): void {
  hasStartedSmall = true;
}

// @ts-ignore: decorator
@inline
export function isSmall(): bool {
  return hasStartedSmall;
}

/** Initializes the allocator with all memory after the static data, up to `ceilingBytes`. */
export function pagesInit(ceilingBytes: u32): void {
  firstPage = (<u32>__heap_base + PAGE_BYTES - 1) >> 16;
  hint = firstPage;
  takenPages = 0;
  endPage = firstPage;
  budgetPages = NO_BUDGET;
  packingBytes = 0;
  inputPages = 0;
  loadedPages = 0;
  hasReserve = false;
  isLifted = false;
  memory.fill(pageMap, 0, 65536);
  setLimitBytes(ceilingBytes);
}

/** Sets the ceiling in bytes. Pages that are already allocated stay allocated. */
export function setLimitBytes(bytes: u32): void {
  const pages = bytes >> 16;
  ceilingPages = pages < firstPage + 64 ? firstPage + 64 : pages > MAX_PAGES ? MAX_PAGES : pages;
  updateLimits();
}

/** Sets the size that the pages should not exceed. It affects only compaction. 0 means no budget. */
export function setMemoryBudget(bytes: u32): void {
  budgetPages = bytes == 0 ? NO_BUDGET : bytes >> 16;
}

/** Returns true if the allocated pages exceed the budget, or free pages that need packing may do so. */
// @ts-ignore: decorator
@inline
export function isOverBudget(): bool {
  return takenPages > budgetPages || packingBytes != 0;
}

/** Starts packing for as long as new data may displace data of other sizes: until all is replaced. */
export function startPacking(): void {
  packingBytes = endPage << 16;
  misfits++;
}

/** Brings the end of packing nearer by the `bytes` that writes have allocated. */
export function countPacked(bytes: u32): void {
  packingBytes -= min(bytes, packingBytes);
}

/** Reserves part of the memory below the ceiling for persistence. */
export function reserveForDisk(): void {
  hasReserve = true;
  updateLimits();
}

/** The pages above the ceiling that buffers may use. */
let bufferPages: u32 = 0;

/** Lets buffers exceed the ceiling by `count` pages. Writes are still refused at the ceiling. */
export function allowBufferPages(count: u32): void {
  bufferPages = count;
  updateLimits();
}

/** Returns the size of the persistence reserve in pages, whether or not the reserve is enabled. */
export function reservePages(): u32 {
  return min(ceilingPages >> RESERVE_SHIFT, MAX_RESERVE_PAGES);
}

/** Disables the ceiling if `lifted` is 1, and restores it if 0. Returns the previous value. */
export function liftCeiling(lifted: u32): u32 {
  const previous = isLifted;
  isLifted = lifted != 0;
  updateLimits();
  return previous ? 1 : 0;
}

/**
 * Makes WORKING_PAGES available after the loaded data, however large the data is. Call this after
 * loading with the ceiling lifted. Writes are still refused at the ceiling.
 */
export function keepWorkingRoom(): void {
  let end = min(<u32>memory.size(), MAX_PAGES);
  while (end > firstPage && load<u8>(pageMap + end - 1) == 0) end--;
  loadedPages = end + WORKING_PAGES > ceilingPages ? min(end + WORKING_PAGES, MAX_PAGES) : 0;
  updateLimits();
}

function updateLimits(): void {
  limitPages = isLifted ? MAX_PAGES : max(ceilingPages, loadedPages);
  writeLimitPages = isLifted ? MAX_PAGES : ceilingPages - (hasReserve ? reservePages() : 0);
  if (RING && !isLifted) writeLimitPages = min(writeLimitPages, MAX_PAGES - bufferPages);
}

/**
 * Counts pages that hold long input, or stops counting them if `count` is negative. In a ring they
 * are charged to the reserve. Otherwise the space for data would vary with the input of each member,
 * and one replica would accept a write that the others refuse.
 */
export function countInputPages(count: i32): void {
  if (RING) inputPages += count;
}

/** Returns the number of pages that writes can still allocate. */
export function pagesLeft(): u32 {
  const taken = firstPage + takenPages - (RING ? min(inputPages, limitPages - writeLimitPages) : 0);
  return taken >= writeLimitPages ? 0 : writeLimitPages - taken;
}

/** Returns the total number of pages available to writes, including allocated pages. */
export function pagesOverall(): u32 {
  return writeLimitPages - firstPage;
}

/**
 * Allocates `count` contiguous pages, aligned to a multiple of `align` pages. Returns their
 * address, or 0 if out of memory. The pages are not zeroed.
 */
export function takePages(count: u32, align: u32): u32 {
  beforeFilling(count);
  const page = findPages(count, align);
  return page == 0 ? 0 : take(page, count);
}

/** Returns true if takePages() would find a free run for the same arguments. */
export function hasPages(count: u32, align: u32): bool {
  return findPages(count, align) != 0;
}

/** Returns true if takePages() would return an address below `address` for the same arguments. */
export function hasPagesBelow(address: u32, count: u32, align: u32): bool {
  return findPages(count, align) - 1 < (address >> 16) - 1;
}

/** Eight consecutive allocated pages in pageMap, read as one word. */
const EIGHT_TAKEN: u64 = 0x0101010101010101;

/**
 * Returns the first page of a run of `count` free pages below the ceiling, aligned to a multiple of
 * `align` pages. Returns 0 if there is no such run.
 */
function findPages(count: u32, align: u32): u32 {
  // Advance the hint. Otherwise every search would scan all the allocated pages that follow it.
  while (load<u64>(pageMap + hint) == EIGHT_TAKEN) hint += 8;
  let page = (hint + align - 1) / align * align;
  // Segments of records are aligned, so tombstones cannot take the pages for buffers.
  const end = RING && align == 1 ? min(limitPages + bufferPages, MAX_PAGES) : limitPages;
  while (page + count <= end) {
    if (load<u64>(pageMap + page) == EIGHT_TAKEN) {
      page = (page + 7 + align) / align * align;
      continue;
    }
    let free: u32 = 0;
    while (free < count && load<u8>(pageMap + page + free) == 0) free++;
    if (free == count) return page;
    page += free + 1;
    page = (page + align - 1) / align * align;
  }
  return 0;
}

function take(page: u32, count: u32): u32 {
  // Add one spare page, because reads may run past the end of a region.
  const needed = page + count + 1;
  const have = <u32>memory.size();
  if (needed > have) {
    const grow = needed - have;
    // Grow by an eighth of the current size, and by at least `least`. Untouched pages use no
    // resident memory.
    const least = min(max(have, FIRST_GROW_PAGES), GROW_PAGES);
    // The memory grows beyond the ceiling only when it has to, and then in small steps.
    const most = needed <= ceilingPages + 1 ? ceilingPages + 1 - have : min(have >> 5, MAX_PAGES + 1 - have);
    const step = max(min(isSmall() ? have >> 4 : max(have >> 3, least), most), grow);
    if (memory.grow(step) < 0 && memory.grow(grow) < 0) return 0;
  }
  if (page + count > endPage) {
    // Packing takes time, so it starts an eighth before the budget.
    const isNearBudget = page + count + (page >> 3) > budgetPages;
    const idlePages = endPage - firstPage - takenPages;
    if (isNearBudget && idlePages > max(count, endPage >> 6) + FEW_IDLE_PAGES) startPacking();
    endPage = page + count;
  }
  memory.fill(pageMap + page, 1, count);
  takenPages += count;
  if (page == hint) hint = page + count;
  return page << 16;
}

/** Frees `count` pages at `address`. */
export function freePages(address: u32, count: u32): void {
  const page = address >> 16;
  memory.fill(pageMap + page, 0, count);
  takenPages -= count;
  if (page < hint) hint = page;
}
