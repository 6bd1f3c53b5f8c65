// A record of a node that is alone: nobody else's records are compared with it, and most are short.
//
//    0 u32 access          seconds (24 bits) of the last access in the upper bits, flags in the lower 8
//    4 u32 lengths         in the upper bits the form (2), and 1: the record is dead
//
// and, by its form:
//
//    TINY      4 u16 stamp, its lowest bits   6 u16 key length (6 bits), value length (6), 1: 8 bytes behind them are unused   8 40 bits of the stamp
//             13 key, value
//    PLAIN     4 value length (16 bits), key length (9), units of 8 bytes behind them that are unused (4)   8 u64 stamp   16 key, value
//    EXPIRES   4 and 8 as PLAIN   16 u64 expiry and node, as in a ring   24 key, value
//    LONG      4 size / 8   8 u64 stamp   16 u64 expiry and node   24 u32 key length   28 u32 value length   32 key, value, tag
//
// The stamp is that of the write that made the value. None is newer than the newest one, which
// tells the upper 8 bits of those that have 56.
//
// The index knows the hash, and compaction finds it out anew.

import { lastStamp } from "../clock";
import { sameBytes } from "../memory/bytes";

const FORM: u32 = 30;
export const TINY: u32 = 0;
export const PLAIN: u32 = 1 << FORM;
export const EXPIRES: u32 = 2 << FORM;
export const LONG: u32 = 3 << FORM;
/** Bytes in front of the key, by form. */
const HEADERS: u32 = 0x2018100d;

const KEY: u32 = 16;
const UNUSED: u32 = 25;
const DEAD: u32 = 1 << 29;
/**
 * Longest key and value of a record that is not LONG. A value may grow into what is unused behind
 * it.
 */
const MOST_KEY: u32 = (1 << (UNUSED - KEY)) - 1;
const MOST_VALUE: u32 = 0xff00;
/** Most bytes that such a record can have unused. */
const MOST_UNUSED: u32 = 15 << 3;

const TINY_VALUE: u32 = 22;
const TINY_UNUSED: u32 = 28;
const TINY_MASK: u32 = 63;
/** Longest value of a TINY record: it may grow by what is unused. */
const MOST_TINY: u32 = 48;
/** Most bytes behind such a value. */
const TINY_WASTE: u32 = 15;
const STAMP_MASK: u64 = (1 << 56) - 1;

/**
 * The form of a record with `unused` bytes behind its value; `expires`: it has an expiry, or the
 * node of another.
 */
export function formOf(keyLength: u32, valueLength: u32, expires: bool, unused: u32, isTagged: bool): u32 {
  const isShort = keyLength <= MOST_KEY && valueLength <= MOST_VALUE && unused < MOST_UNUSED && !isTagged;
  if (!isShort) return LONG;
  if (expires) return EXPIRES;
  return keyLength <= TINY_MASK && valueLength <= MOST_TINY && unused == 0 ? TINY : PLAIN;
}

/** Bytes in front of the key. */
// @ts-ignore: decorator
@inline
export function headerOf(form: u32): u32 {
  return (HEADERS >> (form >> FORM << 3)) & 0xff;
}

/** What a record takes that does not expire. */
export function loneBytes(keyLength: u32, valueLength: u32): u32 {
  return (headerOf(formOf(keyLength, valueLength, false, 0, false)) + keyLength + valueLength + 7) & ~7;
}

// @ts-ignore: decorator
@inline
function wordOf(record: u32): u32 {
  return load<u32>(record, 4);
}

// @ts-ignore: decorator
@inline
export function loneForm(record: u32): u32 {
  return wordOf(record) >> FORM << FORM;
}

/** Whether there is a place for an expiry. */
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
  return word < LONG ? keyIn(word) : load<u32>(record, 24);
}

export function loneValueLength(record: u32): u32 {
  const word = wordOf(record);
  return word < LONG ? valueIn(word) : load<u32>(record, 28);
}

/** Whether a record is that of a key. */
// @ts-ignore: decorator
@inline
export function isLoneKey(record: u32, key: u32, length: u32): bool {
  const word = wordOf(record);
  return (word < LONG ? keyIn(word) : load<u32>(record, 24)) == length && sameBytes(record + headerOf(word), key, length);
}

export function loneValue(record: u32): u32 {
  return loneValueOfEach(record);
}

/** The same for what every command on a collection needs, which gets a copy of it. */
// @ts-ignore: decorator
@inline
export function loneValueOfEach(record: u32): u32 {
  return loneKey(record) + loneKeyLength(record);
}

/** What the word of a short record says that it takes. */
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
  store<u32>(record, wordOf(record) | DEAD, 4);
}

/** Notes the size of a record that begins: it is LONG until loneBegin(). */
// @ts-ignore: decorator
@inline
export function loneTaken(record: u32, size: u32): void {
  store<u32>(record, LONG | (size >> 3), 4);
}

/** Gives a record that was taken its form and its lengths. */
export function loneBegin(record: u32, form: u32, keyLength: u32, valueLength: u32): void {
  if (form == LONG) {
    store<u32>(record, keyLength, 24);
    store<u32>(record, valueLength, 28);
    return;
  }
  setShort(record, form, keyLength, valueLength);
}

/** The stamp follows. */
export function loneSetValueLength(record: u32, length: u32): void {
  const word = wordOf(record);
  if (word < LONG && valueIn(word) == length) return;
  if (word >= LONG) store<u32>(record, length, 28);
  else setShort(record, word >> FORM << FORM, keyIn(word), length);
}

/** Has a short record say what it holds, as large as it is. */
function setShort(record: u32, form: u32, keyLength: u32, valueLength: u32): void {
  const isTiny = form == TINY;
  const word = form | (keyLength << KEY) | (isTiny ? valueLength << TINY_VALUE : valueLength);
  store<u32>(record, word | ((loneSize(record) - sizeIn(word)) >> 3 << (isTiny ? TINY_UNUSED : UNUSED)), 4);
}

/**
 * Most bytes that a value may leave unused in the place of the present one, if `most` are good
 * elsewhere.
 */
// @ts-ignore: decorator
@inline
export function loneWaste(record: u32, most: u32): u32 {
  return wordOf(record) < PLAIN ? TINY_WASTE : most;
}

export function loneStamp(record: u32): u64 {
  if (wordOf(record) >= PLAIN) return load<u64>(record, 8);
  const stamp = (load<u64>(record, 8) << 16) | <u64>load<u16>(record, 4);
  return lastStamp - ((lastStamp - stamp) & STAMP_MASK);
}

export function loneSetStamp(record: u32, stamp: u64): void {
  if (wordOf(record) >= PLAIN) {
    store<u64>(record, stamp, 8);
    return;
  }
  store<u16>(record, <u16>stamp, 4);
  store<u32>(record, <u32>(stamp >> 16), 8);
  store<u8>(record, <u8>(stamp >> 48), 12);
}

/** The same, with expiry and node, which a record without a place for them has not. */
export function loneStampWith(record: u32, stamp: u64, expiryAndNode: u64): void {
  loneSetStamp(record, stamp);
  if (hasExpiryPlace(record)) store<u64>(record, expiryAndNode, 16);
}
