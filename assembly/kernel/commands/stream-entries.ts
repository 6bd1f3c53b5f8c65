// Writes stream entries to replies.

import { nameAt, openElement, valueAt } from "../collections/element";
import { replyArray } from "../reply";
import { hasRoomFor, replyItem } from "./collection";
import { replyId } from "./stream-ids";

/** The address at which takeLength() reads. */
let next: u32 = 0;

function takeLength(): u32 {
  const length = <u32>load<u8>(next++);
  if (length < 0xfd) return length;
  next += 4;
  return load<u32>(next - 4);
}

/** Writes an entry to the reply. Returns false if the output buffer is too small. */
export function replyEntry(element: u32): bool {
  if (!hasRoomFor(64)) return false;
  openElement(element, true);
  next = valueAt;
  const items = takeLength();
  replyArray(2);
  replyId(bswap(load<u64>(nameAt)), bswap(load<u64>(nameAt, 8)));
  replyArray(items);
  for (let i: u32 = 0; i < items; i++) {
    const length = takeLength();
    if (!replyItem(next, length)) return false;
    next += length;
  }
  return true;
}
