// A growing buffer for data that must not be dropped because memory is full. It may grow beyond the
// ceiling, and shrinks to one page when it is cleared.
//
//   descriptor   0 u32 address   4 u32 pages   8 u32 bytes in use

import { freePages, liftCeiling, PAGE_BYTES, takePages } from "./pages";
import { countStep } from "../progress";

const PAGES: u32 = 4;
const LENGTH: u32 = 8;

/** Forgets a buffer's pages. pagesInit() must have freed them. */
export function bufferInit(buffer: u32): void {
  memory.fill(buffer, 0, 12);
}

/** Returns the address of the first byte. It changes when the buffer grows. */
export function bufferStart(buffer: u32): u32 {
  return load<u32>(buffer);
}

export function bufferLength(buffer: u32): u32 {
  return load<u32>(buffer, LENGTH);
}

export function bufferTruncate(buffer: u32, length: u32): void {
  store<u32>(buffer, length, LENGTH);
}

/** Appends `bytes` uninitialized bytes and returns their address, or 0 if there is no memory. */
export function bufferTake(buffer: u32, bytes: u32): u32 {
  countStep();
  const length = bufferLength(buffer);
  const end = <u64>length + bytes;
  if (end >= <u64>load<u32>(buffer, PAGES) << 16 && !enlarge(buffer, <u32>(end >> 16) + 1)) return 0;
  bufferTruncate(buffer, length + bytes);
  return bufferStart(buffer) + length;
}

function enlarge(buffer: u32, needed: u32): bool {
  const before = load<u32>(buffer, PAGES);
  const pages = needed + (before >> 1);
  const wasLifted = liftCeiling(1);
  const larger = takePages(pages, 1);
  liftCeiling(wasLifted);
  if (larger == 0) return false;
  memory.copy(larger, bufferStart(buffer), bufferLength(buffer));
  if (before != 0) freePages(bufferStart(buffer), before);
  store<u32>(buffer, larger);
  store<u32>(buffer, pages, PAGES);
  return true;
}

/** Empties a buffer. */
export function bufferClear(buffer: u32): void {
  bufferTruncate(buffer, 0);
  const pages = load<u32>(buffer, PAGES);
  if (pages <= 1) return;
  freePages(bufferStart(buffer) + PAGE_BYTES, pages - 1);
  store<u32>(buffer, 1, PAGES);
}
