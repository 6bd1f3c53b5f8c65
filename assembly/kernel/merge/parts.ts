// Encodes the open collection in parts, for snapshots. The collection may be a held root
// (collections/readers.ts), so the host supplies the frame around the elements.

import { ELEMENT_BYTES, LIST_RUN_AT } from "../../generated/collections";
import { nameAt, nameLength, valueAt, valueLength } from "../collections/element";
import { LIST } from "../collections/kinds";
import { ELEMENT_RUN, MIDDLE, putSet, setBytes } from "../disk/elements";
import { RING } from "../features";
import { kind, size } from "../types/collection";
import { walkFrom, walkOn } from "../types/walk";
import { openByAddress, openedExpiry, takeLiveItem } from "./by-name";
import { itemBytes, writeItem } from "./state-format";

let partBytes: u32 = 0;

/** Returns the length of the last part, or the space that its first element would have needed. */
export function collectionPartBytes(): u32 {
  return partBytes;
}

/**
 * Writes the elements from `rank` on that fit in `room` bytes, and returns their number. They are
 * those of a state frame with `asState`, and otherwise plain ones (disk/elements.ts).
 */
export function collectionPart(rank: u32, asState: bool, to: u32, room: u32): u32 {
  const isState = RING && asState;
  const isRun = !isState && kind == LIST;
  let length: u32 = isRun ? ELEMENT_BYTES.run : 0;
  let count: u32 = 0;
  walkFrom(rank);
  for (; rank + count < size(); count++) {
    openByAddress(walkOn());
    if (isState) takeLiveItem();
    const bytes: u32 = isState
      ? itemBytes()
      : isRun
        ? nameLength + 4
        : setBytes(kind, nameLength, valueLength, openedExpiry);
    if (bytes > room - length) {
      if (count == 0) length += bytes;
      break;
    }
    if (isState) writeItem(to + length);
    else if (isRun) putListElement(to + length);
    else putSet(to + length, kind, nameAt, nameLength, valueAt, valueLength, openedExpiry);
    length += bytes;
  }
  if (isRun) putRunHead(to, MIDDLE + rank, count);
  partBytes = length;
  return count;
}

function putListElement(at: u32): void {
  store<u32>(at, nameLength);
  memory.copy(at + 4, nameAt, nameLength);
}

function putRunHead(at: u32, from: u64, count: u32): void {
  store<u8>(at, ELEMENT_RUN);
  store<u64>(at, from, LIST_RUN_AT.from);
  store<u64>(at, from + count, LIST_RUN_AT.to);
  store<u32>(at, count, LIST_RUN_AT.count);
}
