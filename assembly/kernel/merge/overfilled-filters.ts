// Lists the Bloom filters that a merge has filled beyond their capacity, for the host's log.

import { FILTER_LAYER_AT, FILTER_SHARE_AT } from "../../generated/filters";
import { bufferInit, bufferStart } from "../memory/buffer";
import { PAGE_BYTES } from "../memory/pages";
import { listRecord, takeList } from "../records/key-list";
import { firstShare, layerAt } from "../types/filters/header";

/** An excess of up to an eighth about doubles a layer's error rate, and is not reported. */
const TOLERANCE_DIVISOR: u64 = 8;

const list: u32 = <u32>memory.data(12, 4);

export function overfilledInit(): void {
  bufferInit(list);
}

/** Returns true if a header counts considerably more items in a layer than its capacity. */
export function isOverfilled(header: u32, length: u32): bool {
  let layer: u32 = 0;
  let items: u64 = 0;
  for (let share = firstShare(header); share < header + length; share += FILTER_SHARE_AT.end) {
    // The shares of a layer are adjacent.
    const next = load<u32>(share, FILTER_SHARE_AT.layer);
    if (next != layer) items = 0;
    layer = next;
    items += load<u64>(share, FILTER_SHARE_AT.items);
    const capacity = load<u64>(layerAt(header, layer), FILTER_LAYER_AT.capacity);
    if (items > capacity + capacity / TOLERANCE_DIVISOR) return true;
  }
  return false;
}

/** Lists the key of a record, unless the list is full. */
export function noteOverfilled(record: u32): void {
  listRecord(list, record, PAGE_BYTES);
}

export function overfilledStart(): u32 {
  return bufferStart(list);
}

/** Returns the length of the entries at overfilledStart(), and forgets them. */
export function overfilledTake(): u32 {
  return takeList(list);
}
