// The index of field expiries of the open hash. See table/expired-fields.ts.

import { prepare } from "../collections/element";
import { SORTED_SET } from "../collections/kinds";
import { putScore, scoreKey, scoreLength, sought } from "../collections/order";
import { place, plant, removeAt, seek } from "../collections/tree";
import { markFields } from "../table/expired-fields";
import { record, scores } from "./collection";
import { putOrderedIn } from "./ordered";

/** Size of the index's first leaf in bytes, excluding the field name. */
const FIRST_BYTES: u32 = 40;

/** Adds a field's expiry to the index. Returns false if there is no memory. */
export function noteExpiry(expiry: u64, name: u32, length: u32): bool {
  const isFirst = load<u32>(scores) == 0;
  if (isFirst && !plant(scores, FIRST_BYTES + length)) return false;
  const value = putScore(<f64>expiry);
  if (!prepare(name, length, value, scoreLength, true)) return false;
  sought(scoreKey(<f64>expiry), name, length, 0);
  if (!putOrderedIn(scores, SORTED_SET, false)) return false;
  if (isFirst) markFields(record);
  return true;
}

/** Removes a field's expiry from the index. */
export function forgetExpiry(expiry: u64, name: u32, length: u32): void {
  sought(scoreKey(<f64>expiry), name, length, 0);
  seek(scores, SORTED_SET);
  removeAt(scores, SORTED_SET, place);
}
