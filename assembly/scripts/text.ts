// Names, messages and numbers, and the errors that functions of this module raise.

import { beginText, expect, putByte, putText, putTo, textLength, textNext, textStart } from "./buffers";
import { argerror, concat, error, insert, pushlstring, rawget, rawset, where } from "./lua";
import { spend } from "./work";

/** Writes a number with so many digits as C's %.*g does; 0 digits: as few as name it. Returns its length, 32 at most. */
// @ts-ignore: decorator
@external("host", "writeNumber")
declare function writeNumber(value: f64, digits: i32, to: u32): u32;

const FRACTION_WORK: i32 = 600;

const SHORT: usize = memory.data(256, 8);

/** ASCII characters with a 0 behind them, until the next call; 255 at most. */
export function cString(text: string): u32 {
  const length = text.length;
  for (let i = 0; i < length; i++) store<u8>(SHORT + i, <u8>text.charCodeAt(i));
  store<u8>(SHORT + length, 0);
  return <u32>SHORT;
}

export function push(state: u32, text: string): void {
  pushlstring(state, cString(text), text.length);
}

/** Reads a field of the table on top, and puts it on top; whatever its metatable says. */
export function getField(state: u32, name: string): void {
  push(state, name);
  rawget(state, -2);
}

/** Takes the value on top, and makes it a field of the table below. */
export function setField(state: u32, name: string): void {
  push(state, name);
  insert(state, -2);
  rawset(state, -3);
}

/** Raises an error with the place in the script in front. */
export function fail(state: u32, text: string): i32 {
  beginText();
  putText(text);
  return failWithText(state);
}

/** The same with what putText() and others have put together. */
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

/** Writes a whole number in decimals; where it ends. */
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
  // No number has 20 digits, where this would go round.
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

/** Whether a number is whole, and can be written as an integer of 64 bits. */
// @ts-ignore: decorator
@inline
export function isWhole(value: f64): bool {
  return abs(value) < 4611686018427387904 && <f64>(<i64>value) == value;
}

/** As C's %.*g does; 0 digits: as few as name the number, as commands get it. */
export function putNumber(value: f64, digits: i32): void {
  expect(40);
  const isPlain = digits == 0 || (digits == 14 && abs(value) < 1e14 && !(value == 0 && 1 / value < 0));
  if (isPlain && isWhole(value)) putTo(writeInteger(textNext, <i64>value));
  else {
    spend(FRACTION_WORK);
    putTo(textNext + writeNumber(value, digits, textNext));
  }
}

/** A number for C, of 64 bits: what does not fit is the least one. */
export function toInteger(value: f64): i64 {
  return value > -9223372036854775808.0 && value < 9223372036854775808.0 ? <i64>value : i64.MIN_VALUE;
}
