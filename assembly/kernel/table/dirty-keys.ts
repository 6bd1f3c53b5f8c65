// A queue of the changed keys that search indexes cover. The host reads the current value of each
// key later, so order and repeats do not matter. Keys and prefixes have the same layout:
//
//   entry   0 u32 length   4 u8 database   5 the key or prefix

import { DIRTY_KEY_AT } from "../../generated/table";
import { bufferClear, bufferInit, bufferLength, bufferStart, bufferTake } from "../memory/buffer";
import { copyCalled } from "../memory/bytes";
import { DATABASES } from "../records/databases";
import { isStaging, recordDatabase, recordKey, recordKeyLength } from "../records/record";
import { INDEXES, observe, observers } from "./observers";

const DATABASE_AT: u32 = DIRTY_KEY_AT.database;
const HEADER_BYTES: u32 = DIRTY_KEY_AT.key;
/** A key that does not fit within this size makes its database stale. */
const MAX_QUEUE_BYTES: u32 = 16 << 20;

const STALE_BYTES: u32 = ((DATABASES + 31) >> 5) << 2;

const prefixes: u32 = <u32>memory.data(12, 4);
const queue: u32 = <u32>memory.data(12, 4);
/** The offset of the last entry, if the queue is not empty. */
let lastOffset: u32 = 0;
/** One bit for each database with changes that are not in the queue. */
const stale: usize = memory.data(STALE_BYTES, 4);

export function dirtyKeysInit(): void {
  bufferInit(prefixes);
  bufferInit(queue);
  memory.fill(stale, 0, STALE_BYTES);
}

/** Queues the key of a record that was written or is being removed, if an index covers it. */
// @ts-ignore: decorator
@inline
export function noteDirty(record: u32): void {
  if (observers & INDEXES) queueIfCovered(record);
}

/** Records that any key of a database may have changed, so that its indexes must be rebuilt. */
export function noteStale(database: u32): void {
  if (database >= DATABASES) return;
  const at = stale + (database >> 5 << 2);
  store<u32>(at, load<u32>(at) | (1 << (database & 31)));
}

function queueIfCovered(record: u32): void {
  if (isStaging(record)) return;
  const database = recordDatabase(record);
  const key = recordKey(record);
  const length = recordKeyLength(record);
  const end = bufferStart(prefixes) + bufferLength(prefixes);
  for (let prefix = bufferStart(prefixes); prefix < end; prefix += HEADER_BYTES + load<u32>(prefix)) {
    if (!isPrefixOf(prefix, database, key, length)) continue;
    append(database, key, length);
    return;
  }
}

function isPrefixOf(entry: u32, database: u32, key: u32, length: u32): bool {
  const bytes = load<u32>(entry);
  if (bytes > length || <u32>load<u8>(entry, DATABASE_AT) != database) return false;
  // Prefixes often share a namespace at the start, so they differ sooner from the end.
  for (let left = bytes; left != 0; left--) {
    if (load<u8>(entry + left - 1, HEADER_BYTES) != load<u8>(key + left - 1)) return false;
  }
  return true;
}

function append(database: u32, key: u32, length: u32): void {
  const offset = bufferLength(queue);
  const last = bufferStart(queue) + lastOffset;
  if (offset != 0 && load<u32>(last) == length && isPrefixOf(last, database, key, length)) return;
  const entry = offset + length > MAX_QUEUE_BYTES ? 0 : bufferTake(queue, HEADER_BYTES + length);
  if (entry == 0) {
    noteStale(database);
    return;
  }
  store<u32>(entry, length);
  store<u8>(entry, <u8>database, DATABASE_AT);
  copyCalled(entry + HEADER_BYTES, key, length);
  lastOffset = offset;
}

// ---- Exports for the host

/**
 * Replaces the prefixes. Returns the address at which the host writes `bytes` bytes of entries, or
 * 0 if there is no memory.
 */
export function dirtyPrefixes(bytes: u32): u32 {
  observe(INDEXES, bytes != 0);
  bufferClear(prefixes);
  return bufferTake(prefixes, bytes);
}

export function dirtyLength(): u32 {
  return bufferLength(queue);
}

/** Empties the queue and returns its address. The host must read the keys before its next call. */
export function dirtyTake(): u32 {
  bufferClear(queue);
  return bufferStart(queue);
}

/** Returns the bits of the 32 databases from `first` on, a multiple of 32, and clears them. */
export function dirtyTakeStale(first: u32): u32 {
  const taken = load<u32>(stale + (first >> 3));
  store<u32>(stale + (first >> 3), 0);
  return taken;
}
