// Reads and sets the expiry of the open hash's fields, for the host's commands.

import { expiryOf, setNewExpiry, valueAt, valueLength } from "../collections/element";
import { RING } from "../features";
import { enlarge, isLarge, setFlags } from "./collection";
import { prepareExpiry } from "./counter-elements";
import { SPREAD } from "./encoding";
import { find, put, PUT_NOTHING } from "./named";

/**
 * Returns a field's expiry in ms since the epoch, 0 if it has none, or -1 if the field does not
 * exist.
 */
export function fieldExpiry(name: u32, length: u32): f64 {
  const element = find(name, length);
  return element == 0 ? -1 : <f64>expiryOf(element);
}

/** Holds the value of a short field while the field is rewritten. */
const kept: u32 = <u32>memory.data(512, 8);

/**
 * Sets the expiry of an existing field, in ms since the epoch, or clears it with 0. Returns false
 * if there is no memory.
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
  // A longer value has its own block, which stays valid until the new element has been created.
  if (bytes <= 512) {
    memory.copy(kept, value, bytes);
    value = kept;
  }
  setNewExpiry(<u64>expiry);
  return put(name, length, value, bytes) != PUT_NOTHING;
}
