// The buffer that collects change frames (changes.ts). It reserves space for an entry header
// (entry.ts) before the frames.

import { freePages, isSmall, liftCeiling, PAGE_BYTES, reservePages, takePages } from "../memory/pages";
import { ENTRY_HEADER_BYTES } from "./entry";

/** Size of the region in pages while few changes are buffered. */
const USUAL_PAGES: u32 = 16;

function usualPages(): u32 {
  return isSmall() ? 1 : USUAL_PAGES;
}

let region: u32 = 0;
let pages: u32 = 0;
let lost: u32 = 0;
/** True if a change is missing from the frames because there was no memory for it. */
export let hasGap: bool = false;
/** Total size of the frames in bytes. */
export let framesLength: u32 = 0;

export function regionInit(): void {
  region = 0;
  pages = 0;
  framesLength = 0;
  hasGap = false;
  lost = 0;
}

/** Allocates the region if necessary. Returns false at the memory ceiling. */
export function regionOpen(): bool {
  return region != 0 || enlarge(usualPages());
}

export function regionClose(): void {
  if (region != 0) freePages(region, pages);
}

/** Returns the address of the first frame. */
export function frames(): u32 {
  return region + ENTRY_HEADER_BYTES;
}

/**
 * Reserves space for a new frame, or extends the last frame. Returns 0 at the memory ceiling. The
 * change then does not reach the disk, which takeLost() reports.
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

/** Discards the frames from offset `from` on. */
export function untakeFrame(from: u32): void {
  framesLength = from;
}

/** Returns the number of failed reservations since the last call. */
export function takeLost(): u32 {
  const count = lost;
  lost = 0;
  return count;
}

/** Discards all frames. */
export function forgetFrames(): void {
  framesLength = 0;
  hasGap = false;
  if (pages <= usualPages()) return;
  // Do not hold on to the extra pages that a single turn needed.
  const usual = takeRegion(usualPages());
  if (usual == 0) return;
  freePages(region, pages);
  region = usual;
  pages = usualPages();
}

/**
 * Allocates a region. Up to twice the reserve may exceed the memory ceiling. If there are more
 * changes than that, the host writes the whole table.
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
