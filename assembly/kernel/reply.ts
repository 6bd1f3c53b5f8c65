// Writes the RESP2 and RESP3 replies of the kernel's commands at `outNext`. The caller must have
// checked that there is enough space.

import { writeDecimal } from "./decimal";
import { RING } from "./features";
import { copyBytes } from "./memory/bytes";
import { putInteger, writeInteger } from "./number";
import { isCeilingFull, isSharedFull } from "./table/room";

/** The address of the next reply byte, and the end of the output region. */
export let outNext: u32 = 0;
export let outEnd: u32 = 0;
/** True if the connection uses RESP3. */
export let resp3: bool = false;

/** Bytes that any command may write without checking for space: errors, integers and nulls. */
export const MIN_ROOM: u32 = 512;
/** Maximum framing of a bulk string in bytes: $, 10 digits, CR LF, CR LF. */
export const BULK_OVERHEAD: u32 = 16;

export function setOutput(next: u32, end: u32): void {
  outNext = next;
  outEnd = end;
}

export function setProtocol(three: bool): void {
  resp3 = three;
}

// @ts-ignore: decorator
@inline
export function replyOk(): void {
  store<u32>(outNext, 0x0d4b4f2b);
  store<u8>(outNext, 10, 4);
  outNext += 5;
}

export function replyNull(): void {
  if (resp3) {
    store<u16>(outNext, 0x0d5f);
    store<u8>(outNext, 10, 2);
    outNext += 3;
  } else {
    store<u32>(outNext, 0x0d312d24);
    store<u8>(outNext, 10, 4);
    outNext += 5;
  }
}

/** Writes a null array. */
export function replyNullArray(): void {
  if (resp3) {
    replyNull();
    return;
  }
  store<u32>(outNext, 0x0d312d2a);
  store<u8>(outNext, 10, 4);
  outNext += 5;
}

/** Writes "#t" or "#f" in RESP3, and ":1" or ":0" in RESP2. */
export function replyBoolean(value: bool): void {
  store<u32>(outNext, resp3 ? (value ? 0x0a0d7423 : 0x0a0d6623) : value ? 0x0a0d313a : 0x0a0d303a);
  outNext += 4;
}

const decimal: u32 = <u32>memory.data(64, 8);

/** Writes a double, which is a bulk string in RESP2. */
export function replyDouble(value: f64): void {
  if (resp3) {
    store<u8>(outNext, 44);
    endLine(writeDecimal(outNext + 1, value));
    return;
  }
  replyBulkCalled(decimal, writeDecimal(decimal, value) - decimal);
}

export function replyInteger(value: i64): void {
  if (<u64>value < 10) {
    store<u32>(outNext, 0x0a0d303a + (<u32>value << 8));
    outNext += 4;
    return;
  }
  store<u8>(outNext, 58);
  endLine(writeNumber(outNext + 1, value));
}

/** Writes an integer. A ring writes replies into exactly sized gaps, so it must not overrun. */
// @ts-ignore: decorator
@inline
function writeNumber(at: u32, value: i64): u32 {
  return RING ? writeInteger(at, value) : putInteger(at, value);
}

// @ts-ignore: decorator
@inline
function endLine(at: u32): void {
  store<u16>(at, 0x0a0d);
  outNext = at + 2;
}

// @ts-ignore: decorator
@inline
export function replyBulk(pointer: u32, length: u32): void {
  let at = outNext;
  if (length < 10) {
    store<u32>(at, 0x0a0d3024 + (length << 8));
    at += 4;
  } else {
    store<u8>(at, 36);
    at = writeNumber(at + 1, length);
    store<u16>(at, 0x0a0d);
    at += 2;
  }
  copyBytes(at, pointer, length);
  endLine(at + length);
}

/** Non-inlined version of replyBulk(). */
export function replyBulkCalled(pointer: u32, length: u32): void {
  replyBulk(pointer, length);
}

export function replyArray(length: u32): void {
  store<u8>(outNext, 42);
  endLine(writeNumber(outNext + 1, length));
}

/**
 * Writes the header of an aggregate: the type `letter` and `count` in RESP3, or an array of `items`
 * in RESP2.
 */
function replyHead(letter: u32, count: u32, items: u32): void {
  store<u8>(outNext, <u8>(resp3 ? letter : 42));
  endLine(writeNumber(outNext + 1, resp3 ? count : items));
}

/** Writes the header of a map with `pairs` pairs. */
export function replyMap(pairs: u32): void {
  replyHead(37, pairs, pairs << 1);
}

/** Writes the header of a set with `length` members. */
export function replySet(length: u32): void {
  replyHead(126, length, length);
}

/**
 * Writes `text`. The build packs two characters into each code unit of a string, and pads the last
 * unit with 0 (tools/packed-texts.mjs).
 */
export function replyText(text: string): void {
  const from = changetype<usize>(text);
  let length = <u32>text.length << 1;
  if (length != 0 && load<u8>(from + length - 1) == 0) length--;
  memory.copy(outNext, from, length);
  outNext += length;
}

/** Writes an error reply. `text` excludes the leading "-" and the CR LF. */
export function replyError(text: string): void {
  store<u8>(outNext, 45);
  outNext++;
  replyText(text);
  endLine(outNext);
}

/** Writes an error reply made of `before`, `word` in lower case, and `after`. */
export function replyErrorWith(before: string, word: u32, length: u32, after: string): void {
  store<u8>(outNext, 45);
  outNext++;
  replyText(before);
  for (let i: u32 = 0; i < length; i++) {
    const byte = load<u8>(word + i);
    store<u8>(outNext + i, byte - 65 < 26 ? byte + 32 : byte);
  }
  outNext += length;
  replyText(after);
  endLine(outNext);
}

/** Writes an error reply made of `before`, a single byte, and `after`. */
export function replyErrorByte(before: string, byte: u32, after: string): void {
  store<u8>(outNext, 45);
  outNext++;
  replyText(before);
  store<u8>(outNext, <u8>byte);
  outNext++;
  replyText(after);
  endLine(outNext);
}

export const NOT_AN_INTEGER: string = "ERR value is not an integer or out of range";
export const SYNTAX_ERROR: string = "ERR syntax error";
export const WRONG_TYPE: string = "WRONGTYPE Operation against a key holding the wrong kind of value";
const OUT_OF_MEMORY: string = "OOM command not allowed when used memory > 'maxmemory'.";
const SHARED_MEMORY_FULL: string =
  "OOM command not allowed when the nodes of this isolate use more memory than 'isolateMemoryBytes' together.";
export const STRING_TOO_LONG: string = "ERR string exceeds maximum allowed size (proto-max-bulk-len)";

/** A packed string of up to 256 characters after its u32 size, which the host writes. It may be empty. */
const CEILING_FULL: usize = memory.data(4 + 256, 4) + 4;

/** Returns the address of the error message for a write that does not fit below the ceiling. */
export function ceilingError(): usize {
  return CEILING_FULL;
}

/** Returns the error message for a write that is rejected for lack of memory. */
export function noRoom(): string {
  if (isSharedFull() != 0) return SHARED_MEMORY_FULL;
  return load<u32>(CEILING_FULL - 4) != 0 && isCeilingFull() != 0 ? changetype<string>(CEILING_FULL) : OUT_OF_MEMORY;
}
