// Pages of linear memory: the only place that grows it. A page is 64 KiB; runs of pages are handed
// out first-fit, lowest first, so that freed runs are used again before the memory grows.
//
//   0 ............ __heap_base .................................................. limit
//   static tables  | pages (first whole page behind the heap base)                | one spare page, never handed out
//
// pageMap holds one byte per page: 0 free, 1 taken. Code may read up to 64 KiB behind a region; it
// never traps.
//
// Writes stop at the ceiling, less the reserve of a node with a disk. Persistence uses that
// reserve. Where the reserve is too small, persistence lifts the ceiling (liftCeiling()), because
// the alternative is to lose data that was acknowledged.

export const PAGE_BYTES: u32 = 65536;
/** Pages that wasm32 can address, less a margin so that no address computation wraps. */
export const MAX_PAGES: u32 = 65520;
/**
 * Fewest pages by which the memory grows: growing detaches the host's views and may start its
 * garbage collector. A small one doubles, since V8 collects garbage for 32 MB at once, which a node
 * at its start need not wait for.
 */
const GROW_PAGES: u32 = 512;
const FIRST_GROW_PAGES: u32 = 64;

/** The reserve for a disk: an eighth of the ceiling, and at most 256 MiB. */
const RESERVE_SHIFT: u32 = 3;
const MAX_RESERVE_PAGES: u32 = 4096;
/**
 * Pages that a node needs beside its data to start and to serve clients: contexts, links and
 * buffers.
 */
const WORKING_PAGES: u32 = 128;

const pageMap: usize = memory.data(65536, 16);

let ceilingPages: u32 = MAX_PAGES;
/** The end of data that was loaded beyond the ceiling, plus WORKING_PAGES; otherwise 0. */
let loadedPages: u32 = 0;
let hasReserve: bool = false;
let isLifted: bool = false;
/**
 * Derived by updateLimits(): takePages() stays below the first, and writes are refused at the
 * second.
 */
let limitPages: u32 = MAX_PAGES;
let writeLimitPages: u32 = MAX_PAGES;
let firstPage: u32 = 0;
/** No page below is free. */
let hint: u32 = 0;
/** Pages handed out. */
export let takenPages: u32 = 0;

/** Takes over all memory behind the static data; at most `ceilingBytes` of memory are used. */
export function pagesInit(ceilingBytes: u32): void {
  firstPage = (<u32>__heap_base + PAGE_BYTES - 1) >> 16;
  hint = firstPage;
  takenPages = 0;
  loadedPages = 0;
  hasReserve = false;
  isLifted = false;
  memory.fill(pageMap, 0, 65536);
  setLimitBytes(ceilingBytes);
}

/** At most so many bytes of memory are used from now on; what is taken already stays. */
export function setLimitBytes(bytes: u32): void {
  const pages = bytes >> 16;
  ceilingPages = pages < firstPage + 64 ? firstPage + 64 : pages > MAX_PAGES ? MAX_PAGES : pages;
  updateLimits();
}

/** Keeps a part of the memory below the ceiling free for persistence from now on. */
export function reserveForDisk(): void {
  hasReserve = true;
  updateLimits();
}

/** Pages of that reserve, whether or not it is kept. */
export function reservePages(): u32 {
  return min(ceilingPages >> RESERVE_SHIFT, MAX_RESERVE_PAGES);
}

/** With 1, ignores the ceiling until the next call with 0. Returns the previous value. */
export function liftCeiling(lifted: u32): u32 {
  const previous = isLifted;
  isLifted = lifted != 0;
  updateLimits();
  return previous ? 1 : 0;
}

/**
 * After loading data with the ceiling lifted: leaves room to work in, however much the data takes.
 * Writes still stop at the ceiling.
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
}

/** Pages that writes may still take. */
export function pagesLeft(): u32 {
  const taken = firstPage + takenPages;
  return taken >= writeLimitPages ? 0 : writeLimitPages - taken;
}

/** Pages that writes may use, taken or not. */
export function pagesOverall(): u32 {
  return writeLimitPages - firstPage;
}

/**
 * Takes `count` pages in a row, the first at a multiple of `align` pages, and returns their
 * address, 0 at the ceiling. The content is not cleared.
 */
export function takePages(count: u32, align: u32): u32 {
  const page = findPages(count, align);
  return page == 0 ? 0 : take(page, count);
}

/** Whether takePages() would find them. */
export function hasPages(count: u32, align: u32): bool {
  return findPages(count, align) != 0;
}

/** Eight pages that are taken, as the map has them. */
const EIGHT_TAKEN: u64 = 0x0101010101010101;

/**
 * The first of `count` free pages in a row below the ceiling, at a multiple of `align`; 0 when
 * there are none.
 */
function findPages(count: u32, align: u32): u32 {
  // Without this, each search would pass all that is taken behind the page that was once the first
  // free one.
  while (load<u64>(pageMap + hint) == EIGHT_TAKEN) hint += 8;
  let page = (hint + align - 1) / align * align;
  while (page + count <= limitPages) {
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
  // One page more than is taken: reads may run over the end of a region.
  const needed = page + count + 1;
  const have = <u32>memory.size();
  if (needed > have) {
    const grow = needed - have;
    // An eighth of what there is: pages that nothing has touched take no resident memory.
    const least = min(max(have, FIRST_GROW_PAGES), GROW_PAGES);
    // The memory grows beyond the ceiling only when it has to, and in small steps.
    const most = needed <= ceilingPages + 1 ? ceilingPages + 1 - have : min(have >> 5, MAX_PAGES + 1 - have);
    const step = max(min(max(have >> 3, least), most), grow);
    if (memory.grow(step) < 0 && memory.grow(grow) < 0) return 0;
  }
  memory.fill(pageMap + page, 1, count);
  takenPages += count;
  if (page == hint) hint = page + count;
  return page << 16;
}

/** Gives `count` pages at `address` back. */
export function freePages(address: u32, count: u32): void {
  const page = address >> 16;
  memory.fill(pageMap + page, 0, count);
  takenPages -= count;
  if (page < hint) hint = page;
}
