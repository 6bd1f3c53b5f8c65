// The record layout of a standalone node. It is compact, because its records are never compared
// with another node's, and most of them are short.
//
//    0 u32 access          seconds (24 bits) of the last access in the upper bits, flags in the lower 8
//    4 u32 lengths         the form in the upper 2 bits, then 1 bit that marks a dead record
//
// The rest depends on the form:
//
//    TINY      4 u16 lowest bits of the stamp   6 u16 key length (6 bits), value length (6), 1 if 8 unused bytes follow   8 40 bits of the stamp
//             13 key, value
//    PLAIN     4 value length (16 bits), key length (9), unused bytes after them / 8 (4)   8 u64 stamp   16 key, value
//    EXPIRES   4 and 8 as PLAIN   16 u64 expiry and node, as in a ring   24 key, value
//    LONG      4 size / 8   8 u64 stamp   16 u64 expiry and node   24 u32 key length   28 u32 value length   32 key, value, tag
//
// The stamp belongs to the write that produced the value. A TINY record stores only 56 bits of it.
// The upper 8 bits are derived from the node's newest stamp, which no record exceeds.
//
// The upper 4 bits of the node are those of the database, so records from database 16 on are EXPIRES or LONG.
//
// The key's hash is stored only in the index, so compaction recomputes it.

import { LONE_FORM, LONE_HEADER_BYTES, LONE_MASK, LONE_NODE, LONE_RECORD_AT, LONE_SHIFT } from "../../generated/records";
import { lastStamp } from "../clock";
import { sameBytes } from "../memory/bytes";
import { noteExpiry } from "./expiry-bound";

const FORM: u32 = LONE_SHIFT.form;
export const TINY: u32 = LONE_FORM.tiny;
export const PLAIN: u32 = LONE_FORM.plain;
export const EXPIRES: u32 = LONE_FORM.expires;
export const LONG: u32 = LONE_FORM.long;
/** The header size of each form, one byte per form. */
const HEADERS: u32 =
  LONE_HEADER_BYTES.tiny | (LONE_HEADER_BYTES.plain << 8) | (LONE_HEADER_BYTES.expires << 16) | (LONE_HEADER_BYTES.long << 24);

const KEY: u32 = LONE_SHIFT.key;
const UNUSED: u32 = LONE_SHIFT.unused;
const DEAD: u32 = 1 << 29;
/**
 * The longest key and value of a record that is not LONG. The value may still grow into the unused
 * bytes after it.
 */
const MOST_KEY: u32 = LONE_MASK.key;
const MOST_VALUE: u32 = 0xff00;
/** The maximum number of unused bytes in such a record. */
const MOST_UNUSED: u32 = 15 << 3;

const TINY_VALUE: u32 = LONE_SHIFT.tinyValue;
const TINY_UNUSED: u32 = LONE_SHIFT.tinyUnused;
const TINY_MASK: u32 = LONE_MASK.tiny;
/** The longest value of a new TINY record. It may still grow into the unused bytes. */
const MOST_TINY: u32 = 48;
/** The maximum number of unused bytes after the value of a TINY record. */
const TINY_WASTE: u32 = 15;
const STAMP_MASK: u64 = (1 << 56) - 1;

/**
 * Returns the form for a record with `unused` bytes after its value. `expires` is true if the
 * record has an expiry or another node's stamp, or belongs to a database from 16 on.
 */
export function formOf(keyLength: u32, valueLength: u32, expires: bool, unused: u32, isTagged: bool): u32 {
  const isShort = keyLength <= MOST_KEY && valueLength <= MOST_VALUE && unused < MOST_UNUSED && !isTagged;
  if (!isShort) return LONG;
  if (expires) return EXPIRES;
  return keyLength <= TINY_MASK && valueLength <= MOST_TINY && unused == 0 ? TINY : PLAIN;
}

/** Returns the number of bytes before the key. */
// @ts-ignore: decorator
@inline
export function headerOf(form: u32): u32 {
  return (HEADERS >> (form >> FORM << 3)) & 0xff;
}

/** Returns the size of a record without an expiry. */
export function loneBytes(keyLength: u32, valueLength: u32): u32 {
  return (headerOf(formOf(keyLength, valueLength, false, 0, false)) + keyLength + valueLength + 7) & ~7;
}

// @ts-ignore: decorator
@inline
function wordOf(record: u32): u32 {
  return load<u32>(record, LONE_RECORD_AT.lengths);
}

// @ts-ignore: decorator
@inline
export function loneForm(record: u32): u32 {
  return wordOf(record) >> FORM << FORM;
}

/** Returns true if the record has a field for an expiry. */
// @ts-ignore: decorator
@inline
export function hasExpiryPlace(record: u32): bool {
  return wordOf(record) >= EXPIRES;
}

export function loneKey(record: u32): u32 {
  return record + headerOf(wordOf(record));
}

// @ts-ignore: decorator
@inline
function keyIn(word: u32): u32 {
  return (word >> KEY) & (word < PLAIN ? TINY_MASK : MOST_KEY);
}
// @ts-ignore: decorator
@inline
function valueIn(word: u32): u32 {
  return word < PLAIN ? (word >> TINY_VALUE) & TINY_MASK : word & 0xffff;
}

export function loneKeyLength(record: u32): u32 {
  const word = wordOf(record);
  return word < LONG ? keyIn(word) : load<u32>(record, LONE_RECORD_AT.keyLength);
}

export function loneValueLength(record: u32): u32 {
  const word = wordOf(record);
  return word < LONG ? valueIn(word) : load<u32>(record, LONE_RECORD_AT.valueLength);
}

/** Returns true if the record has the given key. */
// @ts-ignore: decorator
@inline
export function isLoneKey(record: u32, key: u32, length: u32): bool {
  const word = wordOf(record);
  return (word < LONG ? keyIn(word) : load<u32>(record, LONE_RECORD_AT.keyLength)) == length && sameBytes(record + headerOf(word), key, length);
}

export function loneValue(record: u32): u32 {
  return loneValueOfEach(record);
}

/** An inlined version of loneValue(), for the hot path of collection commands. */
// @ts-ignore: decorator
@inline
export function loneValueOfEach(record: u32): u32 {
  return loneKey(record) + loneKeyLength(record);
}

/** Computes the size of a short record from its lengths word. */
function sizeIn(word: u32): u32 {
  const used = headerOf(word) + keyIn(word) + valueIn(word);
  return ((used + 7) & ~7) + (word < PLAIN ? (word >> TINY_UNUSED & 1) << 3 : (word >> UNUSED & 15) << 3);
}

export function loneSize(record: u32): u32 {
  const word = wordOf(record);
  return word < LONG ? sizeIn(word) : (word & (DEAD - 1)) << 3;
}

export function loneIsDead(record: u32): bool {
  return (wordOf(record) & DEAD) != 0;
}

export function loneSetDead(record: u32): void {
  store<u32>(record, wordOf(record) | DEAD, LONE_RECORD_AT.lengths);
}

/** Stores the size of a newly allocated record. The record is LONG until loneBegin(). */
// @ts-ignore: decorator
@inline
export function loneTaken(record: u32, size: u32): void {
  store<u32>(record, LONG | (size >> 3), LONE_RECORD_AT.lengths);
}

/** Sets the form and the lengths of a newly allocated record. */
export function loneBegin(record: u32, form: u32, keyLength: u32, valueLength: u32): void {
  if (form == LONG) {
    store<u32>(record, keyLength, LONE_RECORD_AT.keyLength);
    store<u32>(record, valueLength, LONE_RECORD_AT.valueLength);
    return;
  }
  setShort(record, form, keyLength, valueLength);
}

/** Sets the value's length. The caller must set the stamp afterwards. */
export function loneSetValueLength(record: u32, length: u32): void {
  const word = wordOf(record);
  if (word < LONG && valueIn(word) == length) return;
  if (word >= LONG) store<u32>(record, length, LONE_RECORD_AT.valueLength);
  else setShort(record, word >> FORM << FORM, keyIn(word), length);
}

/** Stores the lengths of a short record, and preserves its size. */
function setShort(record: u32, form: u32, keyLength: u32, valueLength: u32): void {
  const isTiny = form == TINY;
  const word = form | (keyLength << KEY) | (isTiny ? valueLength << TINY_VALUE : valueLength);
  store<u32>(record, word | ((loneSize(record) - sizeIn(word)) >> 3 << (isTiny ? TINY_UNUSED : UNUSED)), LONE_RECORD_AT.lengths);
}

/**
 * Returns how many bytes a new value may leave unused in this record. `most` is the limit for
 * records that are not TINY.
 */
// @ts-ignore: decorator
@inline
export function loneWaste(record: u32, most: u32): u32 {
  return wordOf(record) < PLAIN ? TINY_WASTE : most;
}

export function loneStamp(record: u32): u64 {
  if (wordOf(record) >= PLAIN) return load<u64>(record, LONE_RECORD_AT.stamp);
  const stamp = (load<u64>(record, LONE_RECORD_AT.stamp) << 16) | <u64>load<u16>(record, LONE_RECORD_AT.lengths);
  return lastStamp - ((lastStamp - stamp) & STAMP_MASK);
}

export function loneSetStamp(record: u32, stamp: u64): void {
  if (wordOf(record) >= PLAIN) {
    store<u64>(record, stamp, LONE_RECORD_AT.stamp);
    return;
  }
  store<u16>(record, <u16>stamp, LONE_RECORD_AT.lengths);
  store<u32>(record, <u32>(stamp >> 16), LONE_RECORD_AT.stamp);
  store<u8>(record, <u8>(stamp >> 48), LONE_RECORD_AT.stamp + 4);
}

/** Sets the stamp, and also the expiry and node if the record has a field for them. */
export function loneStampWith(record: u32, stamp: u64, expiryAndNode: u64): void {
  loneSetStamp(record, stamp);
  if (!hasExpiryPlace(record)) return;
  noteExpiry(expiryAndNode >> 16);
  const mask = <u64>LONE_NODE.database;
  store<u64>(record, (expiryAndNode & ~mask) | (<u64>load<u16>(record, LONE_RECORD_AT.expiry) & mask), LONE_RECORD_AT.expiry);
}
