// Values of the types that Redis has as modules, such as JSON. The kernel stores and merges their
// elements like the fields of a hash. Only the host knows what the elements mean, except in Bloom filters.

import { FILTER } from "../../generated/filters";
import { bytesInLeaf, valueAt, valueLength } from "../collections/element";
import { MAX_LEAF } from "../collections/nodes";
import { arenaHasRoom } from "../records/arena";
import { recordSize, recordValue, recordValueLength } from "../records/record";
import { create, openRoot, record, settle } from "./collection";
import { storeElement } from "./filters/elements";
import { find, put, PUT_NOTHING, remove } from "./named";

/** Returns the address of the value of a record's element, or 0 if there is no such element. */
export function moduleFind(at: u32, name: u32, length: u32): u32 {
  openRoot(recordValue(at), recordValueLength(at));
  return find(name, length) == 0 ? 0 : valueAt;
}

/** Returns the length of the value that moduleFind() has found. */
export function moduleFoundLength(): u32 {
  return valueLength;
}

/** Writes an element to the open key, which may be missing. Returns false if there is no memory. */
export function modulePut(kind: u32, name: u32, length: u32, value: u32, bytes: u32): bool {
  // put() removes the old element before it enlarges the record, so that step must not fail.
  if (record != 0 && !arenaHasRoom(recordSize(record) + MAX_LEAF)) return false;
  if (record == 0 && !create(kind, 1, bytesInLeaf(length, bytes, true))) return false;
  const isStored = kind == FILTER.kind ? storeElement(name, length, value, bytes) : put(name, length, value, bytes) != PUT_NOTHING;
  settle();
  return isStored;
}

/** Removes an element from the open collection. Returns true if it existed. */
export function moduleRemove(name: u32, length: u32): bool {
  if (!remove(name, length)) return false;
  settle();
  return true;
}
