// Helpers for the Lua libraries: pushing strings, accessing fields, formatting numbers and raising
// errors.

import { beginText, expect, putByte, putText, putTo, textLength, textNext, textStart } from "./buffers";
import { argerror, concat, error, insert, pushlstring, rawget, rawset, where } from "./lua";
import { spend } from "./work";

/**
 * Formats a number like C's %.*g, and returns its length (at most 32). If `digits` is 0, uses the
 * shortest exact representation.
 */
// @ts-ignore: decorator
@external("host", "writeNumber")
declare function writeNumber(value: f64, digits: i32, to: u32): u32;

const FRACTION_WORK: i32 = 600;

const SHORT: usize = memory.data(256, 8);

/**
 * Returns a NUL-terminated copy of an ASCII string of at most 255 characters. The copy is valid
 * until the next call.
 */
export function cString(text: string): u32 {
  const length = text.length;
  for (let i = 0; i < length; i++) store<u8>(SHORT + i, <u8>text.charCodeAt(i));
  store<u8>(SHORT + length, 0);
  return <u32>SHORT;
}

export function push(state: u32, text: string): void {
  pushlstring(state, cString(text), text.length);
}

/** Pushes a field of the table on top of the stack, ignoring its metatable. */
export function getField(state: u32, name: string): void {
  push(state, name);
  rawget(state, -2);
}

/** Pops the top value and stores it as a field of the table below it. */
export function setField(state: u32, name: string): void {
  push(state, name);
  insert(state, -2);
  rawset(state, -3);
}

/** Raises an error, prefixed with the current location in the script. */
export function fail(state: u32, text: string): i32 {
  beginText();
  putText(text);
  return failWithText(state);
}

/** Like fail(), with the contents of the text buffer as the message. */
export function failWithText(state: u32): i32 {
  where(state, 1);
  pushlstring(state, textStart, textLength());
  concat(state, 2);
  return error(state);
}

export function badArgument(state: u32, argument: i32, text: string): i32 {
  return argerror(state, argument, cString(text));
}

export function badArgumentWithText(state: u32, argument: i32): i32 {
  putByte(0);
  return argerror(state, argument, textStart);
}

/** Writes an integer in decimal, and returns the address after it. */
export function writeInteger(to: u32, value: i64): u32 {
  if (<u64>value < 10) {
    store<u8>(to, <u8>(48 + value));
    return to + 1;
  }
  if (<u64>value < 100) {
    const tens = (<u32>value * 103) >> 10;
    store<u16>(to, <u16>(0x3030 + tens + ((<u32>value - tens * 10) << 8)));
    return to + 2;
  }
  if (value < 0) store<u8>(to++, 45);
  let left = value < 0 ? 0 - <u64>value : <u64>value;
  let digits = 1;
  // `power` cannot overflow, because no i64 has 20 digits.
  for (let power: u64 = 10; power <= left; power *= 10) digits++;
  for (let at = to + digits - 1; at >= to; at--) {
    const above = left / 10;
    store<u8>(at, <u8>(48 + left - above * 10));
    left = above;
  }
  return to + digits;
}

export function putInteger(value: i64): void {
  expect(24);
  putTo(writeInteger(textNext, value));
}

/** Returns true if the number is an integer that can be formatted as an i64. */
// @ts-ignore: decorator
@inline
export function isWhole(value: f64): bool {
  return abs(value) < 4611686018427387904 && <f64>(<i64>value) == value;
}

/**
 * Appends a number like C's %.*g. If `digits` is 0, uses the shortest exact representation, as for
 * command arguments.
 */
export function putNumber(value: f64, digits: i32): void {
  expect(40);
  const isPlain = digits == 0 || (digits == 14 && abs(value) < 1e14 && !(value == 0 && 1 / value < 0));
  if (isPlain && isWhole(value)) putTo(writeInteger(textNext, <i64>value));
  else {
    spend(FRACTION_WORK);
    putTo(textNext + writeNumber(value, digits, textNext));
  }
}

/** Converts a number to a 64-bit integer as C does. Out-of-range values become the minimum i64. */
export function toInteger(value: f64): i64 {
  return value > -9223372036854775808.0 && value < 9223372036854775808.0 ? <i64>value : i64.MIN_VALUE;
}
