// Prefetches the keys of a batch of commands. Their slots and records are loaded before any command
// runs, so that the cache misses overlap. A loop that only loads has the whole batch in flight at
// once, whereas a loop that computes between loads does not.

import { batchLookInside, batchLooksNowhere } from "./batch-elements";
import { CTX_HASHES, CTX_LAYOUT, CTX_SLOTS } from "./context";
import { RING } from "./features";
import { PAGE_BYTES } from "./memory/pages";
import { slotRecord, tableLayout, tableProbeFrom } from "./table/table";

/** Minimum number of keys in a batch for which prefetching pays off. */
const MIN_KEYS: u32 = 3;

/** Keeps the loads from being optimised away. */
let touched: u32 = 0;

/**
 * Stores the hash and the home slot (tableHome()) of key `index` of a batch. `home` is 0 if there
 * is no key.
 */
// @ts-ignore: decorator
@inline
export function batchNote(context: u32, index: u32, hash: u32, home: u32): void {
  const at = context + (index << 2);
  store<u32>(at, hash, CTX_HASHES);
  store<u32>(at, home, CTX_SLOTS);
}

// @ts-ignore: decorator
@inline
export function batchHash(context: u32, index: u32): u32 {
  return load<u32>(context + (index << 2), CTX_HASHES);
}

/** Returns the slot that most likely holds key `index`. See tableFindAt(). */
// @ts-ignore: decorator
@inline
export function batchSlot(context: u32, index: u32): u32 {
  return load<u32>(context, CTX_LAYOUT) == tableLayout ? load<u32>(context + (index << 2), CTX_SLOTS) : 0;
}

/** Looks up the first `count` keys of a batch. batchNote() must have been called for each. */
export function batchLookUp(context: u32, count: u32): void {
  if (count < MIN_KEYS) {
    store<u32>(context, tableLayout - 1, CTX_LAYOUT);
    if (!RING) batchLooksNowhere(count);
    return;
  }
  store<u32>(context, tableLayout, CTX_LAYOUT);
  lookUpTogether(context + CTX_HASHES, context + CTX_SLOTS, count);
  if (!RING) batchLookInside(context, count);
}

/**
 * Looks up `count` keys by hash. Replaces each home slot at `first` with the slot that most likely
 * holds the key, or 0.
 */
export function lookUpTogether(hashes: u32, first: u32, count: u32): void {
  const end = first + (count << 2);
  let loaded: u32 = 0;
  // Nothing is ever written at or just after address 0, so it reads as empty slots.
  for (let at = first; at < end; at += 4) {
    // Load both ends of the eight slots that are probed next, within the segment.
    const home = load<u32>(at);
    loaded ^= load<u32>(home) ^ load<u32>(min(home + 56, home | (PAGE_BYTES - 8)));
  }
  for (let at = first; at < end; at += 4) {
    const home = load<u32>(at);
    if (home != 0) store<u32>(at, tableProbeFrom(home, load<u32>(hashes + (at - first))));
  }
  // Load both ends, because the record of a small value usually spans two cache lines.
  for (let at = first; at < end; at += 4) {
    const record = slotRecord(load<u32>(at));
    loaded ^= load<u32>(record) ^ load<u32>(record, RING ? 52 : 36);
  }
  touched ^= loaded;
}
