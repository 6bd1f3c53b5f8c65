// Remembers how new the evicted keys of a cache were, and which keys the current writes have missed.
//
// Other replicas may still hold a key that this one has evicted. A write that finds no record
// therefore deletes everything at its key up to the *eviction floor*. A new collection or counter
// carries that floor in its state, and merge/missed-keys.ts handles the writes that create nothing.

import { lastStamp, nodeIndex, now } from "../clock";
import { bufferInit, bufferLength, bufferTruncate } from "../memory/buffer";
import { noteLostEntry } from "../records/journal";
import { listKey } from "../records/key-list";
import { isMerged, recordHash, recordNode, recordStamp } from "../records/record";
import { DATABASES } from "./table";

/** With this node, an eviction floor covers the writes of all nodes that have its stamp. */
export const EVICTION_FLOOR_NODE: u32 = 0xffff;

/** For each group of keys, by some bits of their hash: the newest stamp of an evicted key. */
const KEY_GROUPS: u32 = 1024;
const newestEvicted: usize = memory.data(KEY_GROUPS * 8, 8);
/** Any key up to this stamp may have been evicted, for example by an earlier process. */
let assumedUpTo: u64 = 0;

/** True if this node runs all writes, so that it can lack a key only because of an eviction. */
export let isOnlyWriter: bool = false;
/** True in a region, which has no quorum reads that would repair the effects of eviction. */
export let isRegion: bool = false;

/** The stamp up to which all other regions have confirmed this region's writes. */
let confirmedUpTo: u64 = 0;
/** The newest stamp of the unconfirmed records that were evicted since the host last asked. */
let evictedUnconfirmed: u64 = 0;
/** Other regions may hold keys up to this stamp that an evicted write has replaced. 0 if none do. */
export let outdatedUpTo: u64 = 0;
/** The age in ms up to which an unconfirmed write is evicted last. It covers a wake and a delivery. */
const DELIVERY_MS: u64 = 10_000;

/** The highest eviction floor that the current writes may use. 0 if they need none. */
export let floorLimit: u64 = 0;
/** The keys without a record that the current writes have looked up (records/key-list.ts). */
export const missedKeys: u32 = <u32>memory.data(12, 4);
/** The length of that list before the last miss. */
let lengthBeforeMiss: u32 = 0;

export function evictionsInit(): void {
  memory.fill(newestEvicted, 0, KEY_GROUPS * 8);
  assumedUpTo = 0;
  confirmedUpTo = 0;
  outdatedUpTo = 0;
  evictedUnconfirmed = 0;
  setEvictionRole(false, false);
  limitEvictionFloors(0);
  bufferInit(missedKeys);
}

export function setEvictionRole(onlyWriter: bool, region: bool): void {
  isOnlyWriter = onlyWriter;
  isRegion = region;
}

/** Assumes that any key that has been written so far may have been evicted. */
export function assumeEvictions(): void {
  assumedUpTo = lastStamp;
}

export function noteEvicted(record: u32): void {
  const group = groupOf(recordHash(record));
  store<u64>(group, max(load<u64>(group), recordStamp(record)));
}

/** `evicted` is the newest write that was evicted before all regions had confirmed it. */
export function noteConfirmed(stamp: u64, evicted: u64): void {
  confirmedUpTo = max(confirmedUpTo, stamp);
  outdatedUpTo = evicted > stamp ? evicted : 0;
  assumedUpTo = max(assumedUpTo, outdatedUpTo);
}

/** Returns true if a record may have a write of this region that another region lacks. */
export function isUnconfirmed(record: u32): bool {
  return (
    isRegion &&
    recordStamp(record) > confirmedUpTo &&
    (recordNode(record) == nodeIndex || isMerged(record))
  );
}

/** Returns true if eviction should spare a record, because it is probably being delivered. */
export function isInTransit(record: u32): bool {
  return isUnconfirmed(record) && (recordStamp(record) >> 16) + DELIVERY_MS > now;
}

/** Records that a key or a tombstone is dropped to free memory. */
export function noteDropped(record: u32): void {
  if (isUnconfirmed(record)) evictedUnconfirmed = max(evictedUnconfirmed, recordStamp(record));
}

export function takeEvictedUnconfirmed(): u64 {
  const stamp = evictedUnconfirmed;
  evictedUnconfirmed = 0;
  return stamp;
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
