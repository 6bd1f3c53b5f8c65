// Applies the hash tag of a ring to a key.

import type { Topology } from "./topology.ts";

/**
 * Returns the part of a key that is hashed: the bytes between the first opening byte and the next
 * closing byte. Returns the whole key if either is missing or if nothing lies between them.
 */
export function hashedPart(key: Uint8Array, tag: Topology["hashTag"]): Uint8Array {
  if (tag === undefined) return key;
  const open = key.indexOf(tag[0]);
  const close = open < 0 ? -1 : key.indexOf(tag[1], open + 1);
  // subarray() would make V8 move a short key out of the heap, which costs more than the copy.
  return close <= open + 1 ? key : key.slice(open + 1, close);
}
