// Implements cmsgpack.unpack() and its variants, with the error messages of lua-cmsgpack 0.4.

import { beginText, putText } from "./buffers";
import {
  checklstring,
  checknumber,
  checkstack,
  createtable,
  gettop,
  insert,
  NIL,
  pushboolean,
  pushlstring,
  pushnil,
  pushnumber,
  rawset,
  rawseti,
  type,
} from "./lua";
import { fail, failWithText, putInteger } from "./text";
import { spend, VALUE_WORK } from "./work";

const LENGTH: usize = memory.data(4, 4);

let at: u32 = 0;
let end: u32 = 0;

/** Unpacks all values in a string. */
export function msgpackUnpack(state: u32): i32 {
  return unpack(state, 0, 0, false);
}

/**
 * Unpacks one value at an offset. Lua receives the next offset (-1 at the end of the input),
 * followed by the value.
 */
export function msgpackUnpackOne(state: u32): i32 {
  return unpack(state, 1, offsetAt(state, 2), true);
}

/** Like msgpackUnpackOne(), for up to a given number of values. */
export function msgpackUnpackLimit(state: u32): i32 {
  const limit = <i32>(<i64>checknumber(state, 2));
  return unpack(state, limit, offsetAt(state, 3), true);
}

function offsetAt(state: u32, index: i32): i32 {
  return type(state, index) <= NIL ? 0 : <i32>(<i64>checknumber(state, index));
}

function unpack(state: u32, limit: i32, offset: i32, isPartial: bool): i32 {
  const text = checklstring(state, 1, <u32>LENGTH);
  const length = <i32>load<u32>(LENGTH);
  if (offset < 0 || limit < 0) {
    return refuse(state, "Invalid request to unpack with offset of ", offset, " and limit of ", length, ".");
  }
  if (offset > length) {
    return refuse(state, "Start offset ", offset, " greater than input length ", length, ".");
  }
  const isWhole = limit == 0 && offset == 0;
  const most = isWhole ? i32.MAX_VALUE : limit;
  at = text + offset;
  end = text + length;
  const before = gettop(state);
  let count = 0;
  for (; at < end && count < most; count++) {
    if (checkstack(state, 2) == 0) return fail(state, "too many values to unpack");
    pushNext(state);
  }
  if (isPartial && !isWhole) {
    pushnumber(state, at < end ? at - text : -1);
    insert(state, before + 1);
    count++;
  }
  return count;
}

function refuse(state: u32, before: string, first: i32, between: string, second: i32, after: string): i32 {
  beginText();
  putText(before);
  putInteger(first);
  putText(between);
  putInteger(second);
  putText(after);
  return failWithText(state);
}

/** Raises an error if fewer than `bytes` bytes remain. */
function need(state: u32, bytes: u32): void {
  if (end - at < bytes) fail(state, "Missing bytes in input.");
}

/** Reads a big-endian integer of `bytes` bytes. */
function take(state: u32, bytes: u32): u64 {
  need(state, bytes);
  let value: u64 = 0;
  for (let i: u32 = 0; i < bytes; i++) value = (value << 8) | load<u8>(at++);
  return value;
}

function pushNext(state: u32): void {
  spend(VALUE_WORK);
  const head = <u32>take(state, 1);
  if (head < 0x80) pushnumber(state, head);
  else if (head >= 0xe0) pushnumber(state, <i32>head - 256);
  else if (head < 0x90) pushMap(state, head & 15);
  else if (head < 0xa0) pushList(state, head & 15);
  else if (head < 0xc0) pushBytes(state, head & 31);
  else pushLong(state, head);
}

function pushLong(state: u32, head: u32): void {
  switch (head) {
    case 0xc0:
      pushnil(state);
      return;
    case 0xc2:
    case 0xc3:
      pushboolean(state, head & 1);
      return;
    case 0xc4:
    case 0xc5:
    case 0xc6:
      pushBytes(state, <u32>take(state, 1 << (head - 0xc4)));
      return;
    case 0xca:
      pushnumber(state, reinterpret<f32>(<u32>take(state, 4)));
      return;
    case 0xcb:
      pushnumber(state, reinterpret<f64>(take(state, 8)));
      return;
    case 0xcc:
    case 0xcd:
    case 0xce:
    case 0xcf:
      pushnumber(state, <f64>take(state, 1 << (head - 0xcc)));
      return;
    case 0xd0:
      pushnumber(state, <i8>take(state, 1));
      return;
    case 0xd1:
      pushnumber(state, <i16>take(state, 2));
      return;
    case 0xd2:
      pushnumber(state, <i32>take(state, 4));
      return;
    case 0xd3:
      pushnumber(state, <f64>(<i64>take(state, 8)));
      return;
    case 0xd9:
    case 0xda:
    case 0xdb:
      pushBytes(state, <u32>take(state, 1 << (head - 0xd9)));
      return;
    case 0xdc:
    case 0xdd:
      pushList(state, <u32>take(state, 2 << (head - 0xdc)));
      return;
    case 0xde:
    case 0xdf:
      pushMap(state, <u32>take(state, 2 << (head - 0xde)));
      return;
  }
  fail(state, "Bad data format in input.");
}

function pushBytes(state: u32, length: u32): void {
  need(state, length);
  pushlstring(state, at, length);
  at += length;
}

function pushList(state: u32, length: u32): void {
  if (checkstack(state, 4) == 0) fail(state, "what is to be unpacked is nested too deeply");
  createtable(state, 0, 0);
  for (let item: u32 = 1; item <= length; item++) {
    pushNext(state);
    rawseti(state, -2, item);
  }
}

function pushMap(state: u32, pairs: u32): void {
  if (checkstack(state, 4) == 0) fail(state, "what is to be unpacked is nested too deeply");
  createtable(state, 0, 0);
  for (let pair: u32 = 0; pair < pairs; pair++) {
    pushNext(state);
    pushNext(state);
    rawset(state, -3);
  }
}
