// The Lua `struct` library, which packs C structures into strings. It matches Roberto
// Ierusalimschy's library on a 64-bit platform.

import { beginText, expect, putByte, putBytes, putText, putTo, setRaiser, textLength, textNext, textStart } from "./buffers";
import {
  checklstring,
  checknumber,
  checkstack,
  isnumber,
  NIL,
  pop,
  pushlstring,
  pushnil,
  pushnumber,
  tonumber,
  type,
} from "./lua";
import { badArgument, badArgumentWithText, fail, failWithText, putInteger } from "./text";
import { spend, VALUE_WORK } from "./work";

const MAX_INTEGER_BYTES: u32 = 32;
const MAX_ALIGNMENT: i32 = 8;

const LENGTH: usize = memory.data(4, 4);

/** The read position in the format string, and the byte order and alignment selected so far. */
let format: u32 = 0;
let isBig: bool = false;
let alignment: u32 = 1;

function beginFormat(state: u32): void {
  format = checklstring(state, 1, <u32>LENGTH);
  spend(load<u32>(LENGTH));
  isBig = false;
  alignment = 1;
}

/** Reads the next number in the format string, or returns `other` if there is none. */
function numberOr(state: u32, other: i32): i32 {
  if (<u32>load<u8>(format) - 48 > 9) return other;
  let value: i64 = 0;
  for (let digit = <u32>load<u8>(format) - 48; digit < 10; digit = <u32>load<u8>(++format) - 48) {
    value = value * 10 + digit;
    if (value > i32.MAX_VALUE) fail(state, "integral size overflow");
  }
  return <i32>value;
}

/** Returns the size of a format option in bytes, or 0 if it has no fixed size. */
function sizeOf(state: u32, option: u32): u32 {
  spend(VALUE_WORK);
  switch (option) {
    case 66: // B
    case 98:
    case 120: // x
      return 1;
    case 72: // H
    case 104:
      return 2;
    case 102: // f
      return 4;
    case 76: // L
    case 108:
    case 84: // T
    case 100: // d
      return 8;
    case 99: // c
      return numberOr(state, 1);
    case 73: // I
    case 105: {
      const size = numberOr(state, 4);
      if (<u32>size <= MAX_INTEGER_BYTES) return size;
      beginText();
      putText("integral size ");
      putInteger(size);
      putText(" is larger than limit of 32");
      failWithText(state);
    }
  }
  return 0;
}

function isInteger(option: u32): bool {
  const letter = option | 32;
  return letter == 98 || letter == 104 || letter == 105 || letter == 108 || option == 84;
}

/** Returns the padding needed to align a value of `size` bytes at offset `length`. */
function gap(length: u32, option: u32, size: u32): u32 {
  if (size == 0 || option == 99) return 0;
  const unit = min(size, alignment);
  return (unit - (length & (unit - 1))) & (unit - 1);
}

function control(state: u32, option: u32): void {
  if (option == 32) return;
  if (option == 62) isBig = true;
  else if (option == 60) isBig = false;
  else if (option == 33) {
    const chosen = numberOr(state, MAX_ALIGNMENT);
    if (chosen <= 0 || (chosen & (chosen - 1)) != 0) {
      beginText();
      putText("alignment ");
      putInteger(chosen);
      putText(" is not a power of 2");
      failWithText(state);
    }
    alignment = chosen;
  } else {
    beginText();
    putText("invalid format option '");
    putByte(option);
    putText("'");
    badArgumentWithText(state, 1);
  }
}

export function structPack(state: u32): i32 {
  beginFormat(state);
  setRaiser(state);
  // A missing argument reads as nil.
  pushnil(state);
  beginText();
  let argument = 2;
  for (let option = <u32>load<u8>(format); option != 0; option = load<u8>(format)) {
    format++;
    const size = sizeOf(state, option);
    for (let left = gap(textLength(), option, size); left != 0; left--) putByte(0);
    if (isInteger(option)) putWhole(checknumber(state, argument++), size);
    else if (option == 120) putByte(0);
    else if (option == 102) putWord(reinterpret<u32>(<f32>checknumber(state, argument++)), 4);
    else if (option == 100) putWord(reinterpret<u64>(checknumber(state, argument++)), 8);
    else if (option == 99 || option == 115) {
      const text = checklstring(state, argument++, <u32>LENGTH);
      const length = load<u32>(LENGTH);
      if (length < size) badArgument(state, argument, "string too short");
      putBytes(text, size == 0 ? length : size);
      if (option == 115) putByte(0);
    } else control(state, option);
  }
  pushlstring(state, textStart, textLength());
  return 1;
}

/** Writes an integer of `size` bytes. Bytes beyond the eighth are zero. */
function putWhole(value: f64, size: u32): void {
  const bits = value < 0 ? <u64>toSigned(value) : toUnsigned(value);
  expect(size);
  for (let i: u32 = 0; i < size; i++) {
    const byte: u8 = i < 8 ? <u8>(bits >> (i << 3)) : 0;
    store<u8>(textNext + (isBig ? size - 1 - i : i), byte);
  }
  putTo(textNext + size);
}

function toSigned(value: f64): i64 {
  return value >= -9223372036854775808.0 ? <i64>value : i64.MIN_VALUE;
}

function toUnsigned(value: f64): u64 {
  return value < 18446744073709551616.0 ? <u64>value : 0;
}

function putWord(bits: u64, size: u32): void {
  expect(8);
  store<u64>(textNext, isBig ? bswap<u64>(bits << (64 - (size << 3))) : bits);
  putTo(textNext + size);
}

export function structUnpack(state: u32): i32 {
  beginFormat(state);
  const data = checklstring(state, 2, <u32>LENGTH);
  const length = load<u32>(LENGTH);
  const first = type(state, 3) <= NIL ? 1 : <i64>checknumber(state, 3);
  if (first <= 0) return badArgument(state, 3, "offset must be 1 or greater");
  if (first - 1 > <i64>length) return badArgument(state, 2, "data string too short");
  let at = <u32>first - 1;
  let count = 0;
  for (let option = <u32>load<u8>(format); option != 0; option = load<u8>(format)) {
    format++;
    let size = sizeOf(state, option);
    at += gap(at, option, size);
    need(state, at, size, length);
    if (checkstack(state, 2) == 0) return fail(state, "too many results");
    if (isInteger(option)) {
      pushnumber(state, wholeAt(data + at, size, option != 84 && (option & 32) != 0));
      count++;
    } else if (option == 102) {
      pushnumber(state, reinterpret<f32>(<u32>wordAt(data + at, 4)));
      count++;
    } else if (option == 100) {
      pushnumber(state, reinterpret<f64>(wordAt(data + at, 8)));
      count++;
    } else if (option == 99) {
      if (size == 0) {
        if (count == 0 || isnumber(state, -1) == 0) return fail(state, "format 'c0' needs a previous size");
        const counted = tonumber(state, -1);
        size = counted >= 0 && counted <= 4294967295 ? <u32>counted : u32.MAX_VALUE;
        pop(state, 1);
        count--;
        need(state, at, size, length);
      }
      pushlstring(state, data + at, size);
      count++;
    } else if (option == 115) {
      while (at + size < length && load<u8>(data + at + size) != 0) size++;
      spend(size);
      if (at + size >= length) return fail(state, "unfinished string in data");
      pushlstring(state, data + at, size);
      size++;
      count++;
    } else if (option != 120) control(state, option);
    at += size;
  }
  pushnumber(state, at + 1);
  return count + 1;
}

function need(state: u32, at: u32, size: u32, length: u32): void {
  if (size > length || at > length - size) badArgument(state, 2, "data string too short");
}

function wholeAt(from: u32, size: u32, isSigned: bool): f64 {
  let bits: u64 = 0;
  for (let i: u32 = 0; i < size; i++) bits = (bits << 8) | load<u8>(from + (isBig ? i : size - 1 - i));
  if (!isSigned) return <f64>bits;
  const unused = size >= 8 ? 0 : 64 - (size << 3);
  return <f64>((<i64>(bits << unused)) >> unused);
}

function wordAt(from: u32, size: u32): u64 {
  const bits = size == 4 ? <u64>load<u32>(from) : load<u64>(from);
  return isBig ? bswap<u64>(bits) >> (64 - (size << 3)) : bits;
}

export function structSize(state: u32): i32 {
  beginFormat(state);
  let length: u32 = 0;
  for (let option = <u32>load<u8>(format); option != 0; option = load<u8>(format)) {
    format++;
    const size = sizeOf(state, option);
    length += gap(length, option, size);
    if (option == 115) return badArgument(state, 1, "option 's' has no fixed size");
    if (option == 99 && size == 0) return badArgument(state, 1, "option 'c0' has no fixed size");
    const isWord = option - 48 < 10 || (option | 32) - 97 < 26;
    if (!isWord) control(state, option);
    length += size;
  }
  pushnumber(state, length);
  return 1;
}
