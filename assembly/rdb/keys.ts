// Reads consecutive keys of an RDB file, and either counts them or turns them into commands.
//
// It reads strings, lists, sets, hashes and sorted sets in their common encodings. At anything else,
// including invalid data, it stops before the key. The host then reads that key from its start, or
// reports the error. The first command of a key replaces the key, so earlier parts do no harm.

import { addString } from "../kernel/records/element-hash";
import {
  addInteger,
  addName,
  addWord,
  closeCommand,
  commandCount,
  DEL,
  hasOverflowed,
  openCommand,
  outputLength,
  PEXPIREAT,
  PXAT,
  SET,
  truncate,
} from "./commands";
import { clearDigests, digests, hasSpaceForDigest, listNamed, listSealed } from "./digests";
import { keySlot } from "./key-slot";
import { copyBytes, firstScratch, input, key, MAX_KEY_BYTES, slots } from "./regions";
import {
  isCutOff,
  openWindow,
  position,
  readLength,
  readString,
  take,
  text,
  textLength,
} from "./source";
import {
  beginCollection,
  beginValue,
  countString,
  readStep,
  stepsLeft,
  valueBytes,
  valueItems,
  valueLongest,
  valueMemory,
} from "./values";

/** The results of readKeys(). After WORK_DONE, the next call continues. */
const WORK_DONE: i32 = 0;
/** The step at `consumed` does not end within the window. */
export const NEEDS_INPUT: i32 = 1;
/** The host must read what follows the last key boundary. */
export const NEEDS_HOST: i32 = 2;
/** The last key has a type or a length that the host does not know yet. */
export const NOTABLE_KEY: i32 = 3;

/** The bytes that may precede a key's type. */
const OPCODE_IDLE: u32 = 248;
const OPCODE_FREQUENCY: u32 = 249;
const OPCODE_EXPIRY_MS: u32 = 252;
const OPCODE_EXPIRY_SECONDS: u32 = 253;
const STRING_TYPE: u32 = 0;
/** The highest type that is read here. */
const LAST_TYPE: u32 = 20;
/** Upper bounds of the header and the index slot of a key in the kernel. */
const STRING_RECORD_BYTES: u32 = 60;
const COLLECTION_RECORD_BYTES: u32 = 128;
/** A call ends after about this many decoded bytes. Each string counts as some more. */
const WORK_BYTES: u64 = 128 * 1024;
const ITEM_WORK_BYTES: u64 = 16;

/** The offset in the window after the last complete step. */
export let consumed: u32 = 0;
/** The offset in the window of the last boundary between keys, or -1 if the call has passed none. */
export let boundary: i32 = 0;
/** Counters of the keys that the last call has completed. From keyCount on, they omit expired keys. */
export let expiredCount: u32 = 0;
export let shiftedCount: u32 = 0;
export let keyCount: u32 = 0;
export let collectionCount: u32 = 0;
export let itemCount: f64 = 0;
/** Includes the names of the keys. */
export let itemBytes: f64 = 0;
/** An upper bound of the memory that the keys take outside a ring. */
export let mostBytes: f64 = 0;
/** The current or last key: the length of its name, its RDB type, and its longest string or name. */
export let keyLength: u32 = 0;
export let keyType: u32 = 0;
export let keyLongest: u32 = 0;

let now: i64 = 0;
let writesCommands = false;
let filtersSlots = false;
let shiftMs: i64 = 0;
let shiftedBelowMs: i64 = 0;

let isInCollection = false;
/** The expiry of the current key, or 0 for none. */
let expiry: i64 = 0;
let isExpired = false;

/**
 * Keys that have expired at `nowMs` get no commands. With `filters`, the keys of slots that `slots`
 * omits are left to the host. `byMs` is added to the expiry times below `belowMs`, and keys with
 * later times are then left to the host too.
 */
export function configure(nowMs: f64, writes: bool, filters: bool, byMs: f64, belowMs: f64): void {
  now = <i64>nowMs;
  writesCommands = writes;
  filtersSlots = filters;
  shiftMs = <i64>byMs;
  shiftedBelowMs = <i64>belowMs;
}

/** Makes the next call of readKeys() begin at a key boundary. */
export function forgetKey(): void {
  isInCollection = false;
}

/**
 * Reads the window from the offset `from` up to `to`. `knownTypes` has a bit for each RDB type. A key
 * of another type, or with a string longer than `knownLongest`, ends the call.
 */
export function readKeys(from: u32, to: u32, knownTypes: u32, knownLongest: u32): i32 {
  openWindow(input + from, input + to);
  truncate(0, 0);
  clearDigests();
  expiredCount = shiftedCount = keyCount = collectionCount = 0;
  itemCount = itemBytes = mostBytes = 0;
  consumed = from;
  boundary = isInCollection ? -1 : from;
  let keyOutput: u32 = 0;
  let keyCommands: u32 = 0;
  for (let work: u64 = 0; work < WORK_BYTES && outputLength < WORK_BYTES && hasSpaceForDigest();) {
    const isBeginning = !isInCollection;
    const before = isBeginning ? 0 : valueWork();
    const isRead = isBeginning ? beginKey() : readStep();
    const isComplete = isRead && (!isInCollection || stepsLeft == 0);
    if (isComplete) endCommands();
    // The host also decides what an empty collection means.
    if (!isRead || hasOverflowed || (isComplete && valueItems == 0)) {
      if (isCutOff && !isBeginning) closeCommand();
      else {
        truncate(keyOutput, keyCommands);
        isInCollection = false;
      }
      return isCutOff ? NEEDS_INPUT : NEEDS_HOST;
    }
    work += valueWork() - before + (position - input - consumed);
    consumed = position - input;
    if (!isComplete) continue;
    isInCollection = false;
    boundary = consumed;
    keyOutput = outputLength;
    keyCommands = commandCount;
    countKey();
    if (digests) {
      if (!writesCommands) listSealed(keyLength, expiry);
      else listNamed(keyLength, expiry, isExpired);
    }
    if (!isExpired && ((knownTypes & (1 << keyType)) == 0 || keyLongest > knownLongest))
      return NOTABLE_KEY;
  }
  closeCommand();
  return WORK_DONE;
}

@inline
function valueWork(): u64 {
  return valueBytes + valueItems * ITEM_WORK_BYTES;
}

/** Reads a key with its string, or with the head of its collection. */
function beginKey(): bool {
  if (!readType() || !readString(firstScratch) || textLength > MAX_KEY_BYTES) return false;
  keyLength = textLength;
  copyBytes(key, text, keyLength);
  if (filtersSlots && load<u8>(slots + keySlot(key, keyLength)) == 0) return false;
  if (shiftMs != 0 && expiry >= shiftedBelowMs) return false;
  isExpired = expiry != 0 && expiry <= now;
  const writes = writesCommands && !isExpired;
  beginValue(keyLength, writes);
  if (keyType != STRING_TYPE) {
    isInCollection = beginCollection(keyType);
    if (!isInCollection || !writes) return isInCollection;
    openCommand(DEL, keyLength);
    closeCommand();
    return true;
  }
  if (!readString(firstScratch)) return false;
  if (digests && !addString(text, textLength)) return false;
  countString(textLength);
  if (!writes) return true;
  openCommand(SET, keyLength);
  addWord(text, textLength);
  return true;
}

/** Reads the type of a key, and the expiry and the statistics that precede it. */
function readType(): bool {
  expiry = 0;
  while (take(1)) {
    keyType = load<u8>(text);
    if (keyType == OPCODE_EXPIRY_MS) {
      if (!take(8)) return false;
      expiry = load<i64>(text);
      if (expiry == i64.MIN_VALUE) return false;
    } else if (keyType == OPCODE_EXPIRY_SECONDS) {
      if (!take(4)) return false;
      expiry = <i64>load<i32>(text) * 1000;
    } else if (keyType == OPCODE_IDLE) {
      if (!readLength()) return false;
    } else if (keyType == OPCODE_FREQUENCY) {
      if (!take(1)) return false;
    } else return keyType <= LAST_TYPE;
  }
  return false;
}

/** Completes the commands of the current key, and sets its expiry. */
function endCommands(): void {
  if (writesCommands && !isExpired && expiry != 0) {
    if (keyType == STRING_TYPE) addName(PXAT);
    else {
      closeCommand();
      openCommand(PEXPIREAT, keyLength);
    }
    const isShifted = expiry > 0 && shiftMs != 0;
    if (isShifted) shiftedCount++;
    addInteger(isShifted ? expiry + shiftMs : expiry);
  }
  closeCommand();
}

function countKey(): void {
  if (isExpired) {
    expiredCount++;
    return;
  }
  keyCount++;
  if (keyType != STRING_TYPE) collectionCount++;
  itemCount += <f64>valueItems;
  itemBytes += <f64>(valueBytes + keyLength);
  const recordBytes = keyType == STRING_TYPE ? STRING_RECORD_BYTES : COLLECTION_RECORD_BYTES;
  mostBytes += <f64>(valueMemory + keyLength + recordBytes);
  keyLongest = max(valueLongest, keyLength);
}
