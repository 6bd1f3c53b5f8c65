// Where the frames of what has changed are gathered (changes.ts): a region with room for the header
// of an entry (entry.ts) in front of them.

import { freePages, liftCeiling, PAGE_BYTES, reservePages, takePages } from "../memory/pages";
import { ENTRY_HEADER_BYTES } from "./entry";

/** Pages of the region while little changes at a time. */
const USUAL_PAGES: u32 = 16;

let region: u32 = 0;
let pages: u32 = 0;
let lost: u32 = 0;
/** Whether a change is missing from the frames, because there was no memory for it. */
export let hasGap: bool = false;
/** Bytes of the frames. */
export let framesLength: u32 = 0;

export function regionInit(): void {
  region = 0;
  pages = 0;
  framesLength = 0;
  hasGap = false;
  lost = 0;
}

/** False at the ceiling. */
export function regionOpen(): bool {
  return region != 0 || enlarge(USUAL_PAGES);
}

export function regionClose(): void {
  if (region != 0) freePages(region, pages);
}

/** Where the frames begin. */
export function frames(): u32 {
  return region + ENTRY_HEADER_BYTES;
}

/**
 * Room for a frame, or for more of the last one; 0 at the ceiling: then a change is lost for the
 * disk, which takeLost() tells.
 */
export function takeFrame(bytes: u32): u32 {
  const end = <u64>ENTRY_HEADER_BYTES + framesLength + bytes;
  if (end > <u64>pages << 16 && (end > 0xffff0000 || !enlarge(<u32>((end + PAGE_BYTES - 1) >> 16) + (pages >> 1)))) {
    lost++;
    hasGap = true;
    return 0;
  }
  const at = region + ENTRY_HEADER_BYTES + framesLength;
  framesLength += bytes;
  return at;
}

/** Forgets the frames from a place among them on. */
export function untakeFrame(from: u32): void {
  framesLength = from;
}

/** How often there was no room since this was asked last. */
export function takeLost(): u32 {
  const count = lost;
  lost = 0;
  return count;
}

/** Forgets all frames. */
export function forgetFrames(): void {
  framesLength = 0;
  hasGap = false;
  if (pages <= USUAL_PAGES) return;
  // What one turn has needed is not kept for others.
  const usual = takeRegion(USUAL_PAGES);
  if (usual == 0) return;
  freePages(region, pages);
  region = usual;
  pages = USUAL_PAGES;
}

/**
 * A region of up to twice the reserve may lie beyond the ceiling. For more changes than that, the
 * host writes the whole table.
 */
function takeRegion(count: u32): u32 {
  if (count > max(reservePages() << 1, USUAL_PAGES)) return takePages(count, 1);
  const wasLifted = liftCeiling(1);
  const address = takePages(count, 1);
  liftCeiling(wasLifted);
  return address;
}

function enlarge(count: u32): bool {
  const larger = takeRegion(count);
  if (larger == 0) return false;
  if (region != 0) {
    memory.copy(larger, region, ENTRY_HEADER_BYTES + framesLength);
    freePages(region, pages);
  }
  region = larger;
  pages = count;
  return true;
}
