// When fields of the open hash expire, for the commands of the host.

import { expiryOf, setNewExpiry, valueAt, valueLength } from "../collections/element";
import { prepareExpiry } from "../counters/elements";
import { RING } from "../features";
import { enlarge, isLarge, setFlags } from "./collection";
import { SPREAD } from "./encoding";
import { find, put, PUT_NOTHING } from "./named";

/** When a field goes, in ms since the epoch; 0: never, -1: there is no such field. */
export function fieldExpiry(name: u32, length: u32): f64 {
  const element = find(name, length);
  return element == 0 ? -1 : <f64>expiryOf(element);
}

/** Where the content of a short field is kept while it is written anew. */
const kept: u32 = <u32>memory.data(512, 8);

/**
 * Has a field, which is there, go at a time in ms since the epoch, or never, 0. False: there is no
 * memory.
 */
export function fieldExpire(name: u32, length: u32, expiry: f64): bool {
  if (!isLarge) {
    if (expiry == 0) return true;
    if (!enlarge()) return false;
  }
  setFlags(SPREAD);
  if (RING) prepareExpiry(name, length, <u64>expiry);
  find(name, length);
  let value = valueAt;
  const bytes = valueLength;
  // A longer one has a block of its own, which is there until the new one is made.
  if (bytes <= 512) {
    memory.copy(kept, value, bytes);
    value = kept;
  }
  setNewExpiry(<u64>expiry);
  return put(name, length, value, bytes) != PUT_NOTHING;
}
