// Converts command replies from RESP to Lua values, following the Redis conversion rules.

import { checkstack, createtable, pushboolean, pushlstring, pushnil, pushnumber, rawset, rawseti } from "./lua";
import { fail, setField } from "./text";
import { spend, VALUE_WORK } from "./work";

let at: u32 = 0;

/** Parses a floating-point number. */
// @ts-ignore: decorator
@external("host", "readNumber")
declare function readNumber(text: u32, length: u32): f64;

/** Converts the reply at `reply` and pushes it onto the Lua stack. */
export function pushReply(state: u32, reply: u32): void {
  at = reply;
  pushNext(state);
}

function pushNext(state: u32): void {
  spend(VALUE_WORK);
  const kind = load<u8>(at++);
  switch (kind) {
    case 58: // : integer
      pushnumber(state, <f64>readInteger());
      return;
    case 36: {
      // $ bulk string
      const length = <i32>readInteger();
      if (length < 0) pushboolean(state, 0);
      else pushBytes(state, length);
      return;
    }
    case 42: {
      // * array
      const length = <i32>readInteger();
      if (length < 0) pushboolean(state, 0);
      else pushItems(state, length);
      return;
    }
    case 43: // + simple string
      createtable(state, 0, 1);
      pushLine(state);
      setField(state, "ok");
      return;
    case 45: // - error
      createtable(state, 0, 2);
      pushLine(state);
      setField(state, "err");
      pushboolean(state, 1);
      setField(state, "ignore_error_stats_update");
      return;
    case 95: // _ null
      at += 2;
      pushnil(state);
      return;
    case 35: // # boolean
      pushboolean(state, load<u8>(at) == 116 ? 1 : 0);
      at += 3;
      return;
    case 44: {
      // , double
      createtable(state, 0, 1);
      const start = at;
      const length = lineLength();
      pushnumber(state, readNumber(start, length));
      setField(state, "double");
      return;
    }
    case 40: // ( big number
      createtable(state, 0, 1);
      pushLine(state);
      setField(state, "big_number");
      return;
    case 61: {
      // = verbatim string
      const length = <i32>readInteger();
      createtable(state, 0, 1);
      createtable(state, 0, 2);
      pushlstring(state, at, 3);
      setField(state, "format");
      at += 4;
      pushBytes(state, length - 4);
      setField(state, "string");
      setField(state, "verbatim_string");
      return;
    }
    case 37: // % map
      pushMap(state, <i32>readInteger());
      return;
    case 126: // ~ set
      pushSet(state, <i32>readInteger());
      return;
  }
  fail(state, "the reply of a command cannot be read");
}

function pushItems(state: u32, length: i32): void {
  room(state);
  createtable(state, length, 0);
  for (let item = 1; item <= length; item++) {
    pushNext(state);
    rawseti(state, -2, item);
  }
}

function pushMap(state: u32, pairs: i32): void {
  room(state);
  createtable(state, 0, 1);
  createtable(state, 0, pairs);
  for (let pair = 0; pair < pairs; pair++) {
    pushNext(state);
    pushNext(state);
    rawset(state, -3);
  }
  setField(state, "map");
}

function pushSet(state: u32, length: i32): void {
  room(state);
  createtable(state, 0, 1);
  createtable(state, 0, length);
  for (let item = 0; item < length; item++) {
    pushNext(state);
    pushboolean(state, 1);
    rawset(state, -3);
  }
  setField(state, "set");
}

function room(state: u32): void {
  if (checkstack(state, 8) == 0) fail(state, "the reply of a command is nested too deeply");
}

function pushBytes(state: u32, length: u32): void {
  pushlstring(state, at, length);
  at += length + 2;
}

function pushLine(state: u32): void {
  const start = at;
  pushlstring(state, start, lineLength());
}

/** Returns the length of the rest of the line, and advances past its line ending. */
function lineLength(): u32 {
  const start = at;
  while (load<u8>(at) != 13) at++;
  at += 2;
  return at - 2 - start;
}

function readInteger(): i64 {
  const isNegative = load<u8>(at) == 45;
  if (isNegative) at++;
  let value: i64 = 0;
  for (let digit = load<u8>(at); digit != 13; digit = load<u8>(++at)) value = value * 10 + digit - 48;
  at += 2;
  return isNegative ? -value : value;
}
