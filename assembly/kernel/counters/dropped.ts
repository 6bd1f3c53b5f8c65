// The form of a counter string whose value is dropped, because its expiry has long passed. It is a
// valid counter that loses to the original in a merge, so any frame with the value restores it.
//
// - A string's base becomes unknown, like the tombstone of an expired plain string.
// - The shares of a HyperLogLog get empty sketches, which count as written before the first share began.
// - A number is short, and stays as it is.

import { expiredUpTo } from "../clock";
import { MAX_TEXT_BYTES, SKETCH } from "./amounts";
import { BASE_OTHER, forgetBase, formOf, headerOf, Share, SHARE_BYTES, shareCount, sharesOf } from "./block";
import { EMPTY_SKETCH, EMPTY_SKETCH_BYTES, hasSketchHeader } from "./sketches";

/** How long a value outlasts its expiry, in ms, so that an extension in transit need not fetch it. */
export const GRACE_MS: u64 = 5000;

/** No member has this index, so an emptied share is never mistaken for a base (last-write.ts). */
const NO_NODE: u32 = 0x10000;

export function isPastGrace(expiry: u64): bool {
  return expiry != 0 && expiry + GRACE_MS <= expiredUpTo;
}

/** Returns true if a counter has a value that dropValue() removes. */
export function canDropValue(block: u32, value: u32, length: u32): bool {
  if (formOf(block, 1) == SKETCH) return length > EMPTY_SKETCH_BYTES && hasSketchHeader(value, length) && hasOnlySketches(block);
  // Leading zeros can make a number of any length.
  return length > (headerOf(block).baseKind == BASE_OTHER ? 0 : MAX_TEXT_BYTES);
}

/** Returns false if a share of a malformed HyperLogLog is too short to be replaced in place. */
function hasOnlySketches(block: u32): bool {
  for (let index: u32 = 0; index < shareCount(block); index++) {
    if (changetype<Share>(sharesOf(block) + index * SHARE_BYTES).sketchLength < EMPTY_SKETCH_BYTES) return false;
  }
  return true;
}

/** Returns how many bytes at EMPTY_SKETCH take the place of a dropped value. */
export function placeholderLength(block: u32): u32 {
  return formOf(block, 1) == SKETCH ? EMPTY_SKETCH_BYTES : 0;
}

/** Returns the length of a block after dropValue(). */
export function droppedBlockLength(block: u32): u32 {
  const count = shareCount(block);
  return sharesOf(block) - block + count * SHARE_BYTES + (count - 1) * placeholderLength(block);
}

/** Changes a block in place. The caller replaces the value with the placeholder. */
export function dropValue(block: u32): void {
  const count = shareCount(block);
  if (formOf(block, 1) != SKETCH) {
    forgetBase(headerOf(block), count);
    return;
  }
  const first = sharesOf(block);
  const laterSketches = first + count * SHARE_BYTES;
  for (let index: u32 = 0; index < count; index++) {
    const share = changetype<Share>(first + index * SHARE_BYTES);
    share.sketchLength = EMPTY_SKETCH_BYTES;
    share.last = changetype<Share>(first).began - 1;
    share.lastNode = NO_NODE;
    if (index != 0) memory.copy(laterSketches + (index - 1) * EMPTY_SKETCH_BYTES, EMPTY_SKETCH, EMPTY_SKETCH_BYTES);
  }
}
