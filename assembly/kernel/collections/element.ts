// The layout of one element of a collection: a name and, in some types, a value.
//
//   0 u8 length of the name   (1 u8 length of the value)   name, value, padding to a multiple of 4
//
// If a length is LONG, the real length follows the length bytes as a u32. If the first byte is
// ELSEWHERE, the element is stored at ELEMENT_IN_BLOCK in its own block, whose address is the u32
// at offset 4. If the first byte (here or in that block) is EXPIRING, a u48 at offset 2 holds the
// expiry in ms since the epoch, and the layout above starts at offset 8.

import { RING } from "../features";
import { copyBytes, copyCalled, sameBytes } from "../memory/bytes";
import { elementHash } from "../records/key-hash";
import { giveBlock, takeBlock } from "./blocks";

// In a ring, a trailer follows the value:
//
//   0 u64 stamp   8 u16 node   10 u8 length of the extra bytes << 1 | NOTED   (11 u32 length, if LONG_EXTRA)   extra bytes
//
// The extra bytes of a list's element are its place (types/list-places.ts). Those of a hash field or
// of a sorted set's member are the block of a counter (counters/block.ts).

const LONG: u32 = 0xfd;
const ELSEWHERE: u32 = 0xfe;
const EXPIRING: u32 = 0xff;
const EXPIRY_BYTES: u32 = 8;
const ELEMENT_IN_BLOCK: u32 = 8;
/** Longer elements get their own block, so that at least two elements fit into a leaf. */
const MAX_INSIDE: u32 = 480;
const REFERENCE_BYTES: u32 = 8;
const TRAILER_BYTES: u32 = 11;
const LONG_EXTRA: u32 = 127;
/** The element is in the journal, and has not been encoded yet. */
const NOTED: u32 = 1;

/** The name and the value of the open element. openElement() sets them. */
export let nameAt: u32 = 0;
export let nameLength: u32 = 0;
export let valueAt: u32 = 0;
export let valueLength: u32 = 0;

/** Opens an element by locating its name and value. `pairs` is true if the element has a value. */
export function openElement(element: u32, pairs: bool): void {
  openEach(element, pairs);
}

/** An inlined version of openElement(), for loops over many elements. */
// @ts-ignore: decorator
@inline
export function openEach(element: u32, pairs: bool): void {
  let at = element;
  if (load<u8>(at) >= ELSEWHERE) {
    at = whereverItIs(at);
    if (load<u8>(at) == EXPIRING) at += EXPIRY_BYTES;
  }
  let length = <u32>load<u8>(at);
  let second: u32 = 0;
  at++;
  if (pairs) second = load<u8>(at++);
  if (length == LONG) {
    length = load<u32>(at);
    at += 4;
  }
  if (second == LONG) {
    second = load<u32>(at);
    at += 4;
  }
  nameAt = at;
  nameLength = length;
  valueAt = at + length;
  valueLength = second;
}

/** Opens an element whose name and lengths are known. */
export function openAt(name: u32, length: u32, second: u32): void {
  nameAt = name;
  nameLength = length;
  valueAt = name + length;
  valueLength = second;
}

function whereverItIs(element: u32): u32 {
  return load<u8>(element) == ELSEWHERE ? load<u32>(element, 4) + ELEMENT_IN_BLOCK : element;
}

/** Returns an element's expiry in ms since the epoch, or 0 if it has none. */
export function expiryOf(element: u32): u64 {
  const at = whereverItIs(element);
  return load<u8>(at) == EXPIRING ? load<u64>(at) >> 16 : 0;
}

/** Opens an element, and returns true if it has the given name. */
export function isNamed(element: u32, pairs: bool, name: u32, length: u32): bool {
  openEach(element, pairs);
  return nameLength == length && sameBytes(nameAt, name, length);
}

/** Returns true if a list element has the given bytes. Inlined for loops over many elements. */
// @ts-ignore: decorator
@inline
export function isItem(element: u32, name: u32, length: u32): bool {
  const first = <u32>load<u8>(element);
  return first < LONG ? first == length && sameBytes(element + 1, name, length) : isNamed(element, false, name, length);
}

/**
 * Returns true if a quick check shows that an element's name does not have this length and last
 * byte.
 */
// @ts-ignore: decorator
@inline
export function isOther(element: u32, pairs: bool, length: u32, last: u32): bool {
  const first = <u32>load<u8>(element);
  return first < LONG && (first != length || (first != 0 && <u32>load<u8>(element + first + <u32>pairs) != last));
}

// ---- The trailer of the element that openElement() has read

// @ts-ignore: decorator
@inline
function trailer(): u32 {
  return valueAt + valueLength;
}

export function elementStamp(): u64 {
  return load<u64>(trailer());
}

export function elementNode(): u32 {
  return load<u16>(trailer(), 8);
}

export function setElementStamp(stamp: u64, node: u32): void {
  store<u64>(trailer(), stamp);
  store<u16>(trailer(), <u16>node, 8);
}

/** Sets the NOTED flag and returns its previous value. */
export function setNoted(noted: bool): bool {
  const flags = <u32>load<u8>(trailer(), 10);
  store<u8>(trailer(), <u8>((flags & ~NOTED) | (noted ? NOTED : 0)), 10);
  return (flags & NOTED) != 0;
}

export function extraAt(): u32 {
  return trailer() + trailerBytes(trailer()) - extraLength();
}

export function extraLength(): u32 {
  const short = <u32>load<u8>(trailer(), 10) >> 1;
  return short < LONG_EXTRA ? short : load<u32>(trailer(), TRAILER_BYTES);
}

// @ts-ignore: decorator
@inline
function trailerBytes(at: u32): u32 {
  if (!RING) return 0;
  const short = <u32>load<u8>(at, 10) >> 1;
  return TRAILER_BYTES + (short < LONG_EXTRA ? short : 4 + load<u32>(at, TRAILER_BYTES));
}

/** The header of a copy by copyOpen(), at most: the expiry, and two long lengths. */
const COPY_HEADER_BYTES: u32 = EXPIRY_BYTES + 10;

function openBytes(): u32 {
  return trailer() + trailerBytes(trailer()) - nameAt;
}

/** Returns the number of bytes that copyOpen() needs. */
export function openCopyBytes(): u32 {
  return COPY_HEADER_BYTES + openBytes();
}

/** Writes a copy of the open element with an expiry, which may be 0. openElement() can read it. */
export function copyOpen(to: u32, pairs: bool, expiry: u64): void {
  store<u64>(to, (expiry << 16) | EXPIRING);
  let at = to + EXPIRY_BYTES;
  store<u8>(at++, <u8>LONG);
  if (pairs) store<u8>(at++, <u8>LONG);
  store<u32>(at, nameLength);
  if (pairs) store<u32>(at, valueLength, 4);
  copyCalled(at + (pairs ? 8 : 4), nameAt, openBytes());
}

// ---- Sizes

function wholeBytes(first: u32, second: u32, pairs: bool): u32 {
  const last = RING ? TRAILER_BYTES + newExtraLength + (newExtraLength >= LONG_EXTRA ? 4 : 0) : 0;
  return ((pairs ? 5 : 4) + (first >= LONG ? 4 : 0) + (second >= LONG ? 4 : 0) + first + second + last) & ~3;
}

/** Returns the number of bytes that an element occupies in its leaf. */
export function bytesInPlace(element: u32, pairs: bool): u32 {
  return bytesOfEach(element, pairs);
}

/** An inlined version of bytesInPlace(), for loops over many elements. */
// @ts-ignore: decorator
@inline
export function bytesOfEach(element: u32, pairs: bool): u32 {
  const first = <u32>load<u8>(element);
  const second = pairs ? <u32>load<u8>(element, 1) : 0;
  if (first >= LONG || second >= LONG) return bytesOfLong(element, pairs);
  const content = <u32>pairs + first + second;
  return (4 + content + trailerBytes(element + 1 + content)) & ~3;
}

function bytesOfLong(element: u32, pairs: bool): u32 {
  if (load<u8>(element) == ELSEWHERE) return REFERENCE_BYTES;
  openElement(element, pairs);
  return (trailer() + trailerBytes(trailer()) - element + 3) & ~3;
}

/** Returns the number of bytes that a new element with these lengths would occupy in a leaf. */
export function bytesInLeaf(first: u32, second: u32, pairs: bool): u32 {
  const bytes = wholeBytes(first, second, pairs);
  return bytes > MAX_INSIDE ? REFERENCE_BYTES : bytes;
}

// ---- Creating an element

/** The number of bytes that the prepared element occupies in a leaf. */
export let newBytes: u32 = 0;
let newName: u32 = 0;
let newLength: u32 = 0;
let newValue: u32 = 0;
let newSecond: u32 = 0;
let newPairs: bool = false;
let newBlock: u32 = 0;

/** The expiry of new elements, in ms since the epoch, or 0 for none. */
export let newExpiry: u64 = 0;

export function setNewExpiry(expiry: u64): void {
  newExpiry = expiry;
}

let newExtra: u32 = 0;
export let newExtraLength: u32 = 0;

/** Sets the extra bytes of the next new element. putPrepared() and unprepare() clear them. */
export function setNewExtra(at: u32, length: u32): void {
  newExtra = at;
  newExtraLength = length;
}

/** Overwrites the open element's extra bytes with those of setNewExtra(), which have the same length. */
export function overwriteExtra(): void {
  copyCalled(extraAt(), newExtra, newExtraLength);
  newExtraLength = 0;
}

/**
 * Prepares an element for putPrepared(), which must follow. Returns false if there is no memory.
 */
export function prepare(name: u32, length: u32, value: u32, second: u32, pairs: bool): bool {
  newName = name;
  newLength = length;
  newValue = value;
  newSecond = second;
  newPairs = pairs;
  newBytes = wholeBytes(length, second, pairs) + (newExpiry != 0 ? EXPIRY_BYTES : 0);
  newBlock = 0;
  if (newBytes <= MAX_INSIDE) return true;
  newBlock = takeBlock(ELEMENT_IN_BLOCK + newBytes);
  if (newBlock == 0) {
    if (RING) newExtraLength = 0;
    return false;
  }
  write(newBlock + ELEMENT_IN_BLOCK);
  newBytes = REFERENCE_BYTES;
  return true;
}

/** Frees what prepare() has allocated. */
export function unprepare(): void {
  if (newBlock != 0) giveBlock(newBlock);
  newBlock = 0;
  if (RING) newExtraLength = 0;
}

/** Writes the prepared element into `newBytes` bytes. Returns true if it has its own block. */
export function putPrepared(at: u32): bool {
  if (newBlock == 0) {
    write(at);
    return false;
  }
  store<u32>(at, ELSEWHERE);
  store<u32>(at, newBlock, 4);
  newBlock = 0;
  return true;
}

function write(to: u32): void {
  let element = to;
  if (newExpiry != 0) {
    store<u64>(element, (newExpiry << 16) | EXPIRING);
    element += EXPIRY_BYTES;
  }
  let at = element + 1;
  store<u8>(element, <u8>(newLength < LONG ? newLength : LONG));
  if (newPairs) store<u8>(at++, <u8>(newSecond < LONG ? newSecond : LONG));
  if (newLength >= LONG) {
    store<u32>(at, newLength);
    at += 4;
  }
  if (newSecond >= LONG) {
    store<u32>(at, newSecond);
    at += 4;
  }
  copyBytes(at, newName, newLength);
  if (newPairs) copyCalled(at + newLength, newValue, newSecond);
  if (RING) writeTrailer(at + newLength + newSecond);
}

/** Writes a trailer without a stamp. trackAdded() stamps the element once it is in place. */
function writeTrailer(at: u32): void {
  store<u8>(at, <u8>(min(newExtraLength, LONG_EXTRA) << 1), 10);
  if (newExtraLength >= LONG_EXTRA) store<u32>(at, newExtraLength, TRAILER_BYTES);
  copyCalled(at + trailerBytes(at) - newExtraLength, newExtra, newExtraLength);
  newExtraLength = 0;
}

/** Returns the hash of the prepared element's name. */
// @ts-ignore: decorator
@inline
export function preparedHash(): u64 {
  return elementHash(newName, newLength);
}

/** Returns true if the prepared element has its own block. */
// @ts-ignore: decorator
@inline
export function isPreparedElsewhere(): bool {
  return newBlock != 0;
}

/** Frees an element's block, if it has one. */
export function freeElement(element: u32): void {
  if (load<u8>(element) == ELSEWHERE) giveBlock(load<u32>(element, 4));
}

/** Gives a copied element its own copy of its block. Returns false if there is no memory. */
export function copyElsewhere(element: u32): bool {
  if (load<u8>(element) != ELSEWHERE) return true;
  const from = load<u32>(element, 4);
  const to = takeBlock(load<u32>(from));
  if (to == 0) return false;
  memory.copy(to + ELEMENT_IN_BLOCK, from + ELEMENT_IN_BLOCK, load<u32>(from) - ELEMENT_IN_BLOCK);
  store<u32>(element, to, 4);
  return true;
}

/** Returns the size of an element's block, or 0 if it has none. */
export function bytesElsewhere(element: u32): u32 {
  return load<u8>(element) == ELSEWHERE ? load<u32>(load<u32>(element, 4)) : 0;
}

/** Returns where the address of an element's block is stored, or 0 if it has no block. */
export function blockReference(element: u32): u32 {
  return load<u8>(element) == ELSEWHERE ? element + 4 : 0;
}
