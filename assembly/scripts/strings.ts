// Implements string.format() and tonumber() with 64-bit integers, because the Lua interpreter is
// compiled for 32 bits.

import { beginText, expect, putByte, putBytes, putText, putTo, setRaiser, textLength, textNext, textStart } from "./buffers";
import { shortDecimalOf } from "./json-numbers";
import {
  call,
  checkany,
  checklstring,
  checknumber,
  isnumber,
  NIL,
  pop,
  pushlstring,
  pushnil,
  pushnumber,
  pushvalue,
  rawgeti,
  REGISTRY,
  STRING,
  tolstring,
  tonumber,
  type,
} from "./lua";
import { badArgument, fail, failWithText, toInteger } from "./text";
import { spend, VALUE_WORK } from "./work";

const LENGTH: usize = memory.data(4, 4);
const DIGITS: usize = memory.data(32, 4);

/** Registry reference to Lua's own string.format(), which handles the non-integer conversions. */
let formatReference: i32 = 0;

export function setFormat(reference: i32): void {
  formatReference = reference;
}

export function format(state: u32): i32 {
  let at = checklstring(state, 1, <u32>LENGTH);
  const end = at + load<u32>(LENGTH);
  spend(end - at);
  setRaiser(state);
  beginText();
  let argument = 1;
  while (at < end) {
    const byte = load<u8>(at);
    if (byte != 37) {
      putByte(byte);
      at++;
    } else if (load<u8>(at, 1) == 37) {
      putByte(37);
      at += 2;
    } else at = putValue(state, at, ++argument);
  }
  pushlstring(state, textStart, textLength());
  return 1;
}

/**
 * Formats an argument according to the format specifier at `from`. Returns the end of the
 * specifier.
 */
function putValue(state: u32, from: u32, argument: i32): u32 {
  spend(VALUE_WORK);
  if (type(state, argument) < NIL) badArgument(state, argument, "no value");
  let at = from + 1;
  let flags = 0;
  for (let flag = flagOf(load<u8>(at)); flag != 0; flag = flagOf(load<u8>(at))) {
    flags |= flag;
    at++;
  }
  const width = readTwoDigits(at);
  at += digitsAt(at);
  let precision = -1;
  if (load<u8>(at) == 46) {
    at++;
    precision = readTwoDigits(at);
    at += digitsAt(at);
  }
  if (<u32>load<u8>(at) - 48 < 10) fail(state, "invalid format (width or precision too long)");
  const kind = load<u8>(at);
  switch (kind) {
    case 100: // d
    case 105: {
      const value = toInteger(checknumber(state, argument));
      putWhole(value < 0 ? 0 - <u64>value : <u64>value, 10, value < 0, flags, width, precision, 0);
      return at + 1;
    }
    case 117: // u
      putWhole(unsignedOf(state, argument), 10, false, flags & ~(PLUS | SPACE), width, precision, 0);
      return at + 1;
    case 111: // o
      putWhole(unsignedOf(state, argument), 8, false, flags & ~(PLUS | SPACE), width, precision, 0);
      return at + 1;
    case 88: // X
    case 120:
      putWhole(unsignedOf(state, argument), 16, false, flags & ~(PLUS | SPACE), width, precision, kind);
      return at + 1;
    case 115: // s
      if (at != from + 1) break;
      putBytes(checklstring(state, argument, <u32>LENGTH), load<u32>(LENGTH));
      return at + 1;
  }
  if (!isOfLua(kind)) {
    beginText();
    putText("invalid option '%");
    if (kind != 0) putByte(kind);
    putText("' to 'format'");
    failWithText(state);
  }
  // Check the argument here, because an error from Lua's own format() would name the wrong
  // function.
  if (kind == 115 || kind == 113) checklstring(state, argument, 0);
  else checknumber(state, argument);
  putOther(state, from, at + 1 - from, argument);
  return at + 1;
}

/** Returns true for the conversions that Lua formats itself: c, e, E, f, g, G, q and s. */
function isOfLua(kind: u32): bool {
  return kind == 99 || kind - 101 < 3 || kind == 69 || kind == 71 || kind == 113 || kind == 115;
}

/** Formats one argument with Lua's own string.format(). */
function putOther(state: u32, from: u32, length: u32, argument: i32): void {
  rawgeti(state, REGISTRY, formatReference);
  pushlstring(state, from, length);
  pushvalue(state, argument);
  call(state, 2, 1);
  const text = tolstring(state, -1, <u32>LENGTH);
  putBytes(text, load<u32>(LENGTH));
  pop(state, 1);
}

const MINUS: i32 = 1;
const PLUS: i32 = 2;
const SPACE: i32 = 4;
const HASH: i32 = 8;
const ZERO: i32 = 16;

function flagOf(byte: u32): i32 {
  switch (byte) {
    case 45:
      return MINUS;
    case 43:
      return PLUS;
    case 32:
      return SPACE;
    case 35:
      return HASH;
    case 48:
      return ZERO;
  }
  return 0;
}

function digitsAt(at: u32): u32 {
  if (<u32>load<u8>(at) - 48 > 9) return 0;
  return <u32>load<u8>(at, 1) - 48 > 9 ? 1 : 2;
}

function readTwoDigits(at: u32): i32 {
  const digits = digitsAt(at);
  if (digits == 0) return 0;
  const first = <i32>load<u8>(at) - 48;
  return digits == 1 ? first : first * 10 + <i32>load<u8>(at, 1) - 48;
}

/** Converts an argument to an unsigned 64-bit integer, as C does. */
function unsignedOf(state: u32, argument: i32): u64 {
  const value = checknumber(state, argument);
  return value >= 9223372036854775808.0 && value < 18446744073709551616.0 ? <u64>value : <u64>toInteger(value);
}

/** Formats an integer. `kind` is the conversion letter for hexadecimal (x or X), otherwise 0. */
function putWhole(
  value: u64,
  base: u32,
  isNegative: bool,
  flags: i32,
  width: i32,
  precision: i32,
  kind: u32,
): void {
  const letters = kind == 88 ? 55 : 87;
  let count = 0;
  for (let left = value; left != 0; left /= base) {
    const digit = <u32>(left % base);
    store<u8>(DIGITS + 31 - count, <u8>(digit < 10 ? 48 + digit : letters + digit));
    count++;
  }
  const prefix: u32 = kind != 0 && flags & HASH && value != 0 ? 2 : 0;
  const sign: u32 = isNegative ? 45 : flags & PLUS ? 43 : flags & SPACE ? 32 : 0;
  const around = <i32>prefix + (sign != 0 ? 1 : 0);
  let zeros = max(precision < 0 ? 1 : precision, base == 8 && flags & HASH ? count + 1 : 0) - count;
  if (precision < 0 && (flags & (ZERO | MINUS)) == ZERO) zeros = max(zeros, width - around - count);
  zeros = max(zeros, 0);
  const spaces = max(width - around - zeros - count, 0);
  expect(spaces + around + zeros + count);
  if (!(flags & MINUS)) fill(32, spaces);
  if (sign != 0) putByte(sign);
  if (prefix != 0) {
    putByte(48);
    putByte(kind);
  }
  fill(48, zeros);
  putBytes(<u32>DIGITS + 32 - count, count);
  if (flags & MINUS) fill(32, spaces);
}

function fill(byte: u8, count: i32): void {
  memory.fill(textNext, byte, count);
  putTo(textNext + count);
}

export function toNumber(state: u32): i32 {
  const base = type(state, 2) <= NIL ? 10 : <i32>(<i64>checknumber(state, 2));
  if (base == 10) {
    checkany(state, 1);
    // Lua's strtod() is slow, because it emulates 128-bit floating point.
    let number: f64 = NaN;
    if (type(state, 1) == STRING) {
      const text = tolstring(state, 1, <u32>LENGTH);
      number = shortDecimalOf(text, load<u32>(LENGTH));
    }
    if (isNaN(number)) number = tonumber(state, 1);
    // Lua also returns 0 for a value that is not a number.
    if (number != 0 || isnumber(state, 1) != 0) pushnumber(state, number);
    else pushnil(state);
    return 1;
  }
  const text = checklstring(state, 1, <u32>LENGTH);
  if (base < 2 || base > 36) return badArgument(state, 2, "base out of range");
  spend(load<u32>(LENGTH));
  readInBase(state, text, base);
  return 1;
}

/** Parses a number like C's strtoul() and pushes it, or pushes nil if the text is invalid. */
function readInBase(state: u32, text: u32, base: u32): void {
  let at = skipSpace(text);
  const sign = load<u8>(at);
  if (sign == 45 || sign == 43) at++;
  if (base == 16 && load<u8>(at) == 48 && (load<u8>(at, 1) | 32) == 120 && digitOf(load<u8>(at, 2)) < 16) at += 2;
  const first = at;
  let value: u64 = 0;
  let isLarge = false;
  for (let digit = digitOf(load<u8>(at)); digit < base; digit = digitOf(load<u8>(++at))) {
    if (value > (u64.MAX_VALUE - digit) / base) isLarge = true;
    value = value * base + digit;
  }
  if (at == first || load<u8>(skipSpace(at)) != 0) pushnil(state);
  else {
    if (isLarge) value = u64.MAX_VALUE;
    else if (sign == 45) value = 0 - value;
    pushnumber(state, <f64>value);
  }
}

function skipSpace(at: u32): u32 {
  while (load<u8>(at) == 32 || <u32>load<u8>(at) - 9 < 5) at++;
  return at;
}

function digitOf(byte: u32): u32 {
  if (byte - 48 < 10) return byte - 48;
  const letter = (byte | 32) - 97;
  return letter < 26 ? letter + 10 : 99;
}
