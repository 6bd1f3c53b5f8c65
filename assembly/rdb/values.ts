// Reads the value of one key in steps, counts its items, and passes them on as commands. A step is
// a string, one element, or one packed string. Its functions return false if the step has failed.

import { DIGEST_TAG } from "../generated/digests";
import {
  DECIMAL,
  parseDecimal,
  parsedDecimal,
  READ_AS_VALUE,
  writeDecimal,
} from "../kernel/decimal";
import {
  addBytes,
  beginElement,
  endElement,
  scoreDetail,
  takeSum,
} from "../kernel/records/element-hash";
import { addWord, HSET, prepareElement, RPUSH, SADD, ZADD } from "./commands";
import { digests } from "./digests";
import { hasItem, INTSET, item, itemLength, LISTPACK, nextItem, openPack, ZIPLIST } from "./packed";
import { firstScratch, PAGE_BYTES, secondScratch } from "./regions";
import { length, readLength, readString, take, text, textLength } from "./source";

/** How a collection is stored: element by element, in one packed string, or in a list of those. */
const ELEMENTS: u32 = 0;
const ONE_PACK: u32 = 1;
const PACKS: u32 = 2;
/** Like PACKS, but a length before each string says whether it is a single element instead. */
const TAGGED_PACKS: u32 = 3;
const PLAIN_NODE: u64 = 1;
const PACKED_NODE: u64 = 2;
/** The longest score that is passed on as it is stored. It cannot overflow or underflow. */
const MAX_SCORE_BYTES: u32 = 40;

/** A leaf holds so few longer elements that half of it may be empty. */
const FEW_PER_LEAF_BYTES: u32 = 64;
/** A longer string or element may leave up to a page of the kernel's memory unused. */
const OWN_PAGES_STRING_BYTES: u32 = 128 * 1024;
const OWN_PAGES_ELEMENT_BYTES: u32 = 4096;

const firstDigits: u32 = <u32>memory.data(48, 8);
const secondDigits: u32 = <u32>memory.data(48, 8);

/** The strings of the current value so far: their number, their total length and the longest. */
export let valueItems: u64 = 0;
export let valueBytes: u64 = 0;
export let valueLongest: u32 = 0;
/** An upper bound of the memory that the value takes outside a ring, in bytes. */
export let valueMemory: u64 = 0;
/** The steps that remain of the current collection. */
export let stepsLeft: u64 = 0;

let layout: u32 = 0;
let packKind: u32 = 0;
/** The command that adds elements. */
let adding: u32 = 0;
let keyLength: u32 = 0;
let writes = false;

export function beginValue(ofKeyLength: u32, isWritten: bool): void {
  keyLength = ofKeyLength;
  writes = isWritten;
  valueItems = 0;
  valueBytes = 0;
  valueLongest = 0;
  valueMemory = 0;
  takeSum();
}

export function countString(bytes: u32): void {
  countItem(bytes);
  valueMemory += bytes + (bytes >> 5) + (bytes > OWN_PAGES_STRING_BYTES ? PAGE_BYTES : 0);
}

/** Leaves may be partly empty, and a sorted set has a second tree. */
@inline
function countElement(bytes: u32, overheadBytes: u32): void {
  const inLeaf = bytes + (bytes > FEW_PER_LEAF_BYTES ? bytes : bytes >> 1);
  valueMemory += (adding == ZADD ? 2 * inLeaf : inLeaf) + overheadBytes;
  if (bytes > OWN_PAGES_ELEMENT_BYTES) valueMemory += PAGE_BYTES;
}

@inline
function countItem(bytes: u32): void {
  valueItems++;
  valueBytes += bytes;
  valueLongest = max(valueLongest, bytes);
}

/** Reads the head of a collection. Fails for a type that only the host reads. */
export function beginCollection(type: u32): bool {
  if (!selectType(type) || (layout != ONE_PACK && !readLength())) return false;
  stepsLeft = layout == ONE_PACK ? 1 : length;
  return true;
}

/** The numbers are those of TYPE in src/rdb/value-types.ts. */
function selectType(type: u32): bool {
  switch (type) {
    case 1:
      return storedAs(RPUSH, ELEMENTS);
    case 2:
      return storedAs(SADD, ELEMENTS);
    case 4:
      return storedAs(HSET, ELEMENTS);
    case 5:
      return storedAs(ZADD, ELEMENTS);
    case 10:
      return storedAs(RPUSH, ONE_PACK, ZIPLIST);
    case 11:
      return storedAs(SADD, ONE_PACK, INTSET);
    case 12:
      return storedAs(ZADD, ONE_PACK, ZIPLIST);
    case 13:
      return storedAs(HSET, ONE_PACK, ZIPLIST);
    case 14:
      return storedAs(RPUSH, PACKS, ZIPLIST);
    case 16:
      return storedAs(HSET, ONE_PACK);
    case 17:
      return storedAs(ZADD, ONE_PACK);
    case 18:
      return storedAs(RPUSH, TAGGED_PACKS);
    case 20:
      return storedAs(SADD, ONE_PACK);
    default:
      return false;
  }
}

function storedAs(command: u32, ofLayout: u32, ofPack: u32 = LISTPACK): bool {
  adding = command;
  layout = ofLayout;
  packKind = ofPack;
  return true;
}

/** A step that is cut off has had no effect, and can be repeated with more input. */
export function readStep(): bool {
  let isPacked = layout != ELEMENTS;
  if (layout == TAGGED_PACKS) {
    if (!readLength() || (length != PLAIN_NODE && length != PACKED_NODE)) return false;
    isPacked = length == PACKED_NODE;
  }
  if (!(isPacked ? readPack() : readElement())) return false;
  stepsLeft--;
  return true;
}

function readElement(): bool {
  if (!readString(firstScratch)) return false;
  const name = text;
  const nameLength = textLength;
  if (adding == HSET) {
    if (!readString(secondScratch)) return false;
    addField(name, nameLength, text, textLength);
  } else if (adding == ZADD) {
    if (!take(8)) return false;
    const score = load<f64>(text);
    if (isNaN(score)) return false;
    if (digests) digestName(DIGEST_TAG.scoredMember, scoreDetail(score), name, nameLength);
    addMember(
      name,
      nameLength,
      firstDigits,
      writes ? writeDecimal(firstDigits, score) - firstDigits : 0,
    );
  } else addElement(name, nameLength);
  return true;
}

function readPack(): bool {
  if (!readString(firstScratch) || !openPack(packKind, text, textLength)) return false;
  while (hasItem()) {
    if (!nextItem(firstDigits)) return false;
    const name = item;
    const nameLength = itemLength;
    if (adding != HSET && adding != ZADD) addElement(name, nameLength);
    else if (!nextItem(secondDigits)) return false;
    else if (adding == HSET) addField(name, nameLength, item, itemLength);
    else if (!isPlainScore(item, itemLength)) return false;
    else {
      if (digests) digestName(DIGEST_TAG.scoredMember, scoreDetail(itemScore()), name, nameLength);
      addMember(name, nameLength, item, itemLength);
    }
  }
  return true;
}

// @ts-expect-error: decorator
@external("host", "readScore")
declare function readScoreInHost(at: u32, length: u32): f64;

/** Converts the current item, which is a plain score. The host converts those with many digits. */
function itemScore(): f64 {
  const isParsed = parseDecimal(item, itemLength, READ_AS_VALUE) == DECIMAL;
  return isParsed ? parsedDecimal : readScoreInHost(item, itemLength);
}

function digestName(tag: u32, detail: u64, name: u32, nameLength: u32): void {
  beginElement(tag, detail);
  addBytes(name, nameLength);
  endElement();
}

function addElement(name: u32, nameLength: u32): void {
  if (digests) {
    if (adding == SADD) digestName(DIGEST_TAG.setMember, 0, name, nameLength);
    else digestName(DIGEST_TAG.listElement, valueItems, name, nameLength);
  }
  countItem(nameLength);
  countElement(nameLength, 16);
  if (!writes) return;
  prepareElement(adding, keyLength, nameLength);
  addWord(name, nameLength);
}

function addField(name: u32, nameLength: u32, value: u32, valueLength: u32): void {
  if (digests) {
    beginElement(DIGEST_TAG.field, 0);
    addBytes(name, nameLength);
    addBytes(value, valueLength);
    endElement();
  }
  countItem(nameLength);
  countItem(valueLength);
  countElement(nameLength + valueLength, 20);
  if (!writes) return;
  prepareElement(HSET, keyLength, nameLength + valueLength);
  addWord(name, nameLength);
  addWord(value, valueLength);
}

function addMember(name: u32, nameLength: u32, score: u32, scoreLength: u32): void {
  countItem(nameLength);
  countElement(nameLength, 48);
  if (!writes) return;
  prepareElement(ZADD, keyLength, nameLength);
  addWord(score, scoreLength);
  addWord(name, nameLength);
}

/** Returns true for digits with an optional sign, fraction, and exponent of up to two digits. */
function isPlainScore(at: u32, length: u32): bool {
  const end = at + length;
  if (length == 0 || length > MAX_SCORE_BYTES) return false;
  if (load<u8>(at) == 45) at++;
  let next = skipDigits(at, end);
  if (next == at) return false;
  if (next < end && load<u8>(next) == 46) {
    at = next + 1;
    next = skipDigits(at, end);
    if (next == at) return false;
  }
  if (next == end) return true;
  const sign = load<u8>(next, 1);
  const exponent = next + (sign == 43 || sign == 45 ? 2 : 1);
  return (
    load<u8>(next) == 101 &&
    exponent < end &&
    end - exponent <= 2 &&
    skipDigits(exponent, end) == end
  );
}

function skipDigits(at: u32, end: u32): u32 {
  while (at < end && <u32>load<u8>(at) - 48 < 10) at++;
  return at;
}
