// Remembers how new the evicted keys of a cache were, and which keys the current writes have missed.
//
// Other replicas may still hold a key that this one has evicted. A write that finds no record
// therefore deletes everything at its key up to the *eviction floor*. A new collection or counter
// carries that floor in its state, and merge/missed-keys.ts handles the writes that create nothing.

import { lastStamp } from "../clock";
import { bufferInit, bufferLength, bufferTruncate } from "../memory/buffer";
import { noteLostEntry } from "../records/journal";
import { listKey } from "../records/key-list";
import { recordHash, recordStamp } from "../records/record";
import { DATABASES } from "./table";

/** With this node, an eviction floor covers the writes of all nodes that have its stamp. */
export const EVICTION_FLOOR_NODE: u32 = 0xffff;

/** For each group of keys, by some bits of their hash: the newest stamp of an evicted key. */
const KEY_GROUPS: u32 = 1024;
const newestEvicted: usize = memory.data(KEY_GROUPS * 8, 8);
/** An earlier process may have evicted any key up to this stamp. */
let assumedUpTo: u64 = 0;

/** True if this node runs all writes, so that it can lack a key only because of an eviction. */
export let isOnlyWriter: bool = false;
/** True if this node fetches the rest of an evicted collection when it receives a write to it. */
export let completesEvicted: bool = false;

/** The highest eviction floor that the current writes may use. 0 if they need none. */
export let floorLimit: u64 = 0;
/** The keys without a record that the current writes have looked up (records/key-list.ts). */
export const missedKeys: u32 = <u32>memory.data(12, 4);
/** The length of that list before the last miss. */
let lengthBeforeMiss: u32 = 0;

export function evictionsInit(): void {
  memory.fill(newestEvicted, 0, KEY_GROUPS * 8);
  assumedUpTo = 0;
  setEvictionRole(false, false);
  limitEvictionFloors(0);
  bufferInit(missedKeys);
}

export function setEvictionRole(onlyWriter: bool, completes: bool): void {
  isOnlyWriter = onlyWriter;
  completesEvicted = completes;
}

/** Assumes that any key that has been written so far may have been evicted. */
export function assumeEvictions(): void {
  assumedUpTo = lastStamp;
}

export function noteEvicted(record: u32): void {
  const group = groupOf(recordHash(record));
  store<u64>(group, max(load<u64>(group), recordStamp(record)));
}

/** Returns the newest stamp that an evicted key with this hash can have had, or 0. */
export function evictedUpTo(hash: u32): u64 {
  return max(load<u64>(groupOf(hash)), assumedUpTo);
}

export function limitEvictionFloors(stamp: u64): void {
  floorLimit = stamp;
  lengthBeforeMiss = 0;
}

/** Returns the eviction floor for a write that finds no record, or 0 if it needs none. */
export function evictionFloor(database: u32, hash: u32): u64 {
  if (floorLimit == 0 || database >= DATABASES) return 0;
  const evicted = evictedUpTo(hash);
  // The newer floor shows the other replicas that they have evicted no part of a new collection.
  return isOnlyWriter && evicted != 0 ? floorLimit : min(evicted, floorLimit);
}

/** Records the result of a lookup. Call it only while `floorLimit` is set. */
export function noteLookup(database: u32, hash: u32, key: u32, length: u32, slot: u32): void {
  lengthBeforeMiss = bufferLength(missedKeys);
  if (slot != 0 || evictionFloor(database, hash) == 0) return;
  if (!listKey(missedKeys, database, key, length)) noteLostEntry();
}

/** Forgets the last lookup, because no write depends on it. */
export function forgetLookup(): void {
  bufferTruncate(missedKeys, lengthBeforeMiss);
}

function groupOf(hash: u32): usize {
  return newestEvicted + ((hash & (KEY_GROUPS - 1)) << 3);
}
