// A record is an entry of the table, stored in the arena and aligned to 8 bytes. In the ring's
// kernel, its layout is:
//
//    0 u32 hash            of the key
//    4 u32 size            of the record in bytes (a multiple of 8); bits 0 to 2: DEAD, MERGED, JOURNALED
//    8 u64 stamp           of the write that produced the value
//   16 u64 expiry          ms since the epoch in the upper 48 bits (0: none), node index of the stamp in the lower 16
//   24 u32 key length
//   28 u32 value length
//   32 u32 access          seconds (24 bits) of the last access in the upper bits, flags in the lower 8
//   36 key, then value, then the tag (FLAG_TAGGED) or merge data (MERGED, see state.ts and counters/record.ts)
//
// lone-record.ts has the layout for a standalone node. The accessors in this file work for both.

import { LONE_NODE, LONE_RECORD_AT, RECORD, RECORD_AT, RECORD_STATE, TAG } from "../../generated/records";
import { accessClock, countsFrequency } from "../clock";
import { RING } from "../features";
import {
  hasExpiryPlace,
  loneBytes,
  loneKey,
  loneIsDead,
  loneKeyLength,
  loneSetDead,
  loneSetStamp,
  loneSetValueLength,
  loneSize,
  loneStamp,
  loneValue,
  loneValueLength,
} from "./lone-record";
import { isHighDatabase } from "./databases";
import { noteExpiry } from "./expiry-bound";
import { countAccess } from "./frequency";
import { keyHash } from "./key-hash";

/** The offset of the word with the access time and the flags. */
const ACCESS: usize = RING ? RECORD_AT.access : LONE_RECORD_AT.access;
export const RECORD_HEADER_BYTES: u32 = RECORD_AT.key;
/** The value is a collection. */
export const FLAG_OBJECT: u32 = RECORD.object;
/**
 * The entry is a tombstone: a deleted key with the stamp of the deletion. For the flag's meaning on
 * a standalone node, see STAGING in table.ts.
 */
export const FLAG_TOMBSTONE: u32 = RECORD.tombstone;
/** The value has been changed in place (OBJECT ENCODING answers "raw"). */
export const FLAG_RAW: u32 = RECORD.raw;
/**
 * The string is followed by TAG_BYTES with the client's flags of the memcached protocol. Commands
 * do not see the tag. A copy of the value keeps the tag, and a new value drops it.
 */
export const FLAG_TAGGED: u32 = RECORD.tagged;
export const TAG_BYTES: u32 = TAG.bytes;
/** The bits that hold the lower four bits of the database number. */
export const FLAG_DATABASE: u32 = RECORD.database;
/** The bits of a standalone record's node field that hold the upper four. */
const NODE_DATABASE: u16 = <u16>LONE_NODE.database;

const DEAD: u32 = RECORD_STATE.dead;
/** The record is a collection with a merge state, or a counter string. */
const MERGED: u32 = RECORD_STATE.merged;
/** The record is in the journal, and its frame has not been encoded yet. */
const JOURNALED: u32 = RECORD_STATE.journaled;

// @ts-ignore: decorator
@inline
export function recordBytes(keyLength: u32, valueLength: u32): u32 {
  if (!RING) return loneBytes(keyLength, valueLength);
  return (RECORD_HEADER_BYTES + keyLength + valueLength + 7) & ~7;
}
// @ts-ignore: decorator
@inline
export function recordHash(record: u32): u32 {
  return RING ? load<u32>(record) : keyHash(recordKey(record), recordKeyLength(record));
}
// @ts-ignore: decorator
@inline
export function recordSize(record: u32): u32 {
  return RING ? load<u32>(record, RECORD_AT.size) & ~7 : loneSize(record);
}

/** Sets the size of a record in the ring's kernel. */
export function recordSetSize(record: u32, size: u32): void {
  store<u32>(record, (load<u32>(record, RECORD_AT.size) & 7) | size, RECORD_AT.size);
}

/** Returns true if replicas merge the record part by part, rather than keeping the newer one. */
// @ts-ignore: decorator
@inline
export function isMerged(record: u32): bool {
  return RING && (load<u32>(record, RECORD_AT.size) & MERGED) != 0;
}

export function recordSetMerged(record: u32, merged: bool): void {
  store<u32>(record, (load<u32>(record, RECORD_AT.size) & ~MERGED) | (merged ? MERGED : 0), RECORD_AT.size);
}

export function recordIsJournaled(record: u32): bool {
  return (load<u32>(record, RECORD_AT.size) & JOURNALED) != 0;
}

export function recordSetJournaled(record: u32, journaled: bool): void {
  store<u32>(record, (load<u32>(record, RECORD_AT.size) & ~JOURNALED) | (journaled ? JOURNALED : 0), RECORD_AT.size);
}

/** Returns true if a record is in the staging index (STAGING in table/table.ts). */
// @ts-ignore: decorator
@inline
export function isStaging(record: u32): bool {
  const marks = RING ? FLAG_TOMBSTONE | FLAG_RAW : FLAG_TOMBSTONE;
  return (recordFlags(record) & marks) == marks;
}
// @ts-ignore: decorator
@inline
export function recordIsDead(record: u32): bool {
  return RING ? (load<u32>(record, RECORD_AT.size) & DEAD) != 0 : loneIsDead(record);
}
// @ts-ignore: decorator
@inline
export function recordSetDead(record: u32): void {
  if (RING) store<u32>(record, load<u32>(record, RECORD_AT.size) | DEAD, RECORD_AT.size);
  else loneSetDead(record);
}
// @ts-ignore: decorator
@inline
export function recordStamp(record: u32): u64 {
  return RING ? load<u64>(record, RECORD_AT.stamp) : loneStamp(record);
}
// @ts-ignore: decorator
@inline
export function recordSetStamp(record: u32, stamp: u64, node: u32): void {
  if (RING) {
    store<u64>(record, stamp, RECORD_AT.stamp);
    store<u16>(record, <u16>node, RECORD_AT.expiry);
    return;
  }
  loneSetStamp(record, stamp);
  // A standalone node has no node index.
  if (hasExpiryPlace(record)) store<u16>(record, load<u16>(record, RECORD_AT.expiry) & NODE_DATABASE, RECORD_AT.expiry);
}
// @ts-ignore: decorator
@inline
export function recordNode(record: u32): u32 {
  return <u32>recordExpiryAndNode(record) & 0xffff;
}
// @ts-ignore: decorator
@inline
export function recordExpiryAndNode(record: u32): u64 {
  if (RING) return load<u64>(record, RECORD_AT.expiry);
  return hasExpiryPlace(record) ? load<u64>(record, RECORD_AT.expiry) & ~<u64>NODE_DATABASE : 0;
}
/** Returns the expiry in ms since the epoch, or 0 if the entry does not expire. */
// @ts-ignore: decorator
@inline
export function recordExpiry(record: u32): u64 {
  return RING || hasExpiryPlace(record) ? load<u64>(record, RECORD_AT.expiry) >> 16 : 0;
}
// @ts-ignore: decorator
@inline
export function recordSetExpiry(record: u32, expiry: u64): void {
  if (!RING && !hasExpiryPlace(record)) return;
  if (!RING) noteExpiry(expiry);
  store<u64>(record, (expiry << 16) | <u64>load<u16>(record, RECORD_AT.expiry), RECORD_AT.expiry);
}
// @ts-ignore: decorator
@inline
export function recordKeyLength(record: u32): u32 {
  return RING ? load<u32>(record, RECORD_AT.keyLength) : loneKeyLength(record);
}
// @ts-ignore: decorator
@inline
export function recordValueLength(record: u32): u32 {
  return RING ? load<u32>(record, RECORD_AT.valueLength) : loneValueLength(record);
}
/** Returns true if the record has a tag. */
// @ts-ignore: decorator
@inline
export function recordIsTagged(record: u32): bool {
  return (recordFlags(record) & (FLAG_TAGGED | FLAG_OBJECT)) == FLAG_TAGGED;
}
/** Returns the length of a string's value and tag, which is what its frame carries. */
// @ts-ignore: decorator
@inline
export function recordBodyLength(record: u32): u32 {
  return recordValueLength(record) + (recordIsTagged(record) ? TAG_BYTES : 0);
}
// @ts-ignore: decorator
@inline
export function recordSetValueLength(record: u32, length: u32): void {
  if (RING) store<u32>(record, length, RECORD_AT.valueLength);
  else loneSetValueLength(record, length);
}
// @ts-ignore: decorator
@inline
export function recordFlags(record: u32): u32 {
  return <u32>load<u8>(record, ACCESS);
}
// @ts-ignore: decorator
@inline
export function recordSetFlags(record: u32, flags: u32): void {
  store<u8>(record, <u8>flags, ACCESS);
}
// @ts-ignore: decorator
@inline
export function recordAccess(record: u32): u32 {
  return load<u32>(record, ACCESS) >> 8;
}
/** Sets the time of the last access, and the flags. */
// @ts-ignore: decorator
@inline
export function recordSetAccess(record: u32, clock: u32, flags: u32): void {
  store<u32>(record, (clock << 8) | flags, ACCESS);
}
/** Returns the access bits that a record has after one more access. */
// @ts-ignore: decorator
@inline
export function nextAccess(record: u32): u32 {
  return countsFrequency() ? countAccess(recordAccess(record)) : accessClock;
}
/** Records an access. Writes only if the access bits can change, to keep the cache line clean. */
// @ts-ignore: decorator
@inline
export function recordTouch(record: u32): void {
  const access = load<u32>(record, ACCESS);
  if (access >> 8 != accessClock) recordSetAccess(record, nextAccess(record), access & 0xff);
}
// @ts-ignore: decorator
@inline
export function recordKey(record: u32): u32 {
  return RING ? record + RECORD_HEADER_BYTES : loneKey(record);
}
// @ts-ignore: decorator
@inline
export function recordValue(record: u32): u32 {
  return RING ? record + RECORD_HEADER_BYTES + load<u32>(record, RECORD_AT.keyLength) : loneValue(record);
}
/**
 * Returns the number of bytes that a value may take in place. This is 0 if merge data follows the
 * value.
 */
export function recordRoom(record: u32): u32 {
  return isMerged(record) ? 0 : record + recordSize(record) - recordValue(record);
}
// @ts-ignore: decorator
@inline
export function recordDatabase(record: u32): u32 {
  const low = recordFlags(record) & FLAG_DATABASE;
  return RING || !hasExpiryPlace(record) ? low : low | (<u32>(load<u16>(record, RECORD_AT.expiry) & NODE_DATABASE) >> 8);
}
/** Returns true if a record belongs to a database, and has no flag. */
// @ts-ignore: decorator
@inline
export function isPlainIn(record: u32, database: u32): bool {
  return RING ? recordFlags(record) == database : recordFlags(record) <= FLAG_DATABASE && recordDatabase(record) == database;
}
/**
 * Like recordSetAccess(), and also sets the database. On a standalone node, this clears the node of
 * the stamp. The record must have a field for an expiry if isHighDatabase() is true.
 */
// @ts-ignore: decorator
@inline
export function recordSetDatabase(record: u32, clock: u32, flags: u32, database: u32): void {
  if (RING || !hasExpiryPlace(record)) recordSetAccess(record, clock, flags | (RING ? database : database & 0xff));
  else setDatabaseAndNode(record, clock, flags, database);
}

function setDatabaseAndNode(record: u32, clock: u32, flags: u32, database: u32): void {
  const high = isHighDatabase(database) ? database & ~FLAG_DATABASE : 0;
  recordSetAccess(record, clock, flags | ((database - high) & 0xff));
  store<u16>(record, <u16>(high << 8), RECORD_AT.expiry);
}
