// Prefetches the keys of a batch of commands. Their slots and records are loaded before any command
// runs, so that the cache misses overlap. A loop that only loads has the whole batch in flight at
// once, whereas a loop that computes between loads does not.

import { batchLookInside, batchLooksNowhere } from "./batch-elements";
import { CTX_HASHES, CTX_LAYOUT, CTX_SLOTS } from "./context";
import { RING } from "./features";
import { lookUpTogether } from "./table/look-up-together";
import { tableLayout } from "./table/table";

/** Minimum number of keys in a batch for which prefetching pays off. */
const MIN_KEYS: u32 = 3;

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
