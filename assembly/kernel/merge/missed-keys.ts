// Makes the other replicas of a cache delete a key that a write has missed here (table/evictions.ts).

import { LISTED_KEY_AT } from "../../generated/table";
import { lastStamp } from "../clock";
import { HASH } from "../collections/kinds";
import { bufferClear, bufferLength, bufferStart } from "../memory/buffer";
import { noteLostEntry } from "../records/journal";
import { keyHash } from "../records/key-hash";
import { separatesExpiry } from "../ring-format";
import { isOnlyWriter, limitEvictionFloors, missedKeys } from "../table/evictions";
import { deliveredEverywhere, isCache } from "../table/graves";
import { policy } from "../table/max-memory";
import { isVolatilePolicy, POLICY_REFUSE } from "../table/policies";
import { isRefusing, makeRoom } from "../table/room";
import { completeWrite } from "../table/states";
import { tableFind } from "../table/table";
import { create, openRecord } from "../types/collection";

/** Starts to list the keys that writes miss, if this node is a cache that evicts. */
export function watchMissedKeys(): void {
  if (!isCache || policy == POLICY_REFUSE || !separatesExpiry || isRefusing) return;
  // A key that has not arrived yet may have no expiry, and a volatile policy must not delete it.
  const protectsUnseen = isVolatilePolicy(policy) && !isOnlyWriter;
  limitEvictionFloors(protectsUnseen ? min(deliveredEverywhere(), lastStamp) : lastStamp);
}

/**
 * Writes an empty hash at each missed key that still has no record. Unlike a tombstone, it deletes
 * only up to its floor, and so keeps the concurrent writes of other members.
 */
export function deleteMissedKeys(): void {
  const length = bufferLength(missedKeys);
  let offset: u32 = 0;
  while (offset < length) {
    const entry = bufferStart(missedKeys) + offset;
    const keyLength = load<u32>(entry, LISTED_KEY_AT.keyLength);
    deleteKey(load<u32>(entry, LISTED_KEY_AT.database), entry + LISTED_KEY_AT.key, keyLength);
    offset += LISTED_KEY_AT.key + keyLength;
  }
  bufferClear(missedKeys);
  limitEvictionFloors(0);
}

function deleteKey(database: u32, key: u32, length: u32): void {
  const hash = keyHash(key, length);
  if (tableFind(database, hash, key, length) != 0) return;
  completeWrite();
  // Like any deletion, this one may exceed `maxmemory` if nothing can be evicted.
  makeRoom(length);
  openRecord(0, database, hash, key, length);
  if (create(HASH, 0, 0)) completeWrite();
  else noteLostEntry();
}
