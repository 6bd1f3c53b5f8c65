// Converts the return value of a script to a RESP reply, following the Redis conversion rules.

import { expect, putByte, putBytes, putText, putTo, textNext } from "./buffers";
import {
  BOOLEAN,
  checkstack,
  isPlainList,
  next,
  NIL,
  NUMBER,
  pop,
  pushnil,
  pushvalue,
  rawgeti,
  remove,
  STRING,
  TABLE,
  toboolean,
  tolstring,
  tonumber,
  topointer,
  type,
} from "./lua";
import { getField, putNumber, toInteger, writeInteger } from "./text";
import { spend, VALUE_WORK } from "./work";

/** Whether the client uses RESP3, and whether the script has selected RESP3. */
let resp3: bool = false;
let chosen3: bool = false;

const LENGTH: usize = memory.data(4, 4);

/** Writes the value on top of the stack, without popping it. */
export function putReply(state: u32, client3: bool, script3: bool): void {
  resp3 = client3;
  chosen3 = script3;
  put(state);
}

function put(state: u32): void {
  spend(VALUE_WORK);
  switch (type(state, -1)) {
    case STRING:
      putString(state);
      return;
    case NUMBER:
      putHead(58, toInteger(tonumber(state, -1)));
      return;
    case BOOLEAN: {
      const value = toboolean(state, -1) != 0;
      if (!chosen3) {
        if (value) putText(":1\r\n");
        else putNull();
      } else if (resp3) putText(value ? "#t\r\n" : "#f\r\n");
      else putText(value ? ":1\r\n" : ":0\r\n");
      return;
    }
    case TABLE:
      if (checkstack(state, 8) == 0) {
        putText("-ERR reached lua stack limit\r\n");
        return;
      }
      if (isPlainList(topointer(state, -1)) || !putNamed(state)) putItems(state);
      return;
  }
  putNull();
}

/**
 * Writes a table that represents a non-array reply, such as an error or a map. Returns false for
 * any other table.
 */
function putNamed(state: u32): bool {
  if (field(state, "err", STRING)) {
    putByte(45);
    return putLine(state);
  }
  if (field(state, "ok", STRING)) {
    putByte(43);
    return putLine(state);
  }
  if (field(state, "double", NUMBER)) {
    putDouble(tonumber(state, -1));
    pop(state, 1);
    return true;
  }
  if (field(state, "map", TABLE)) {
    putMap(state);
    pop(state, 1);
    return true;
  }
  if (field(state, "set", TABLE)) {
    putSet(state);
    pop(state, 1);
    return true;
  }
  if (field(state, "big_number", STRING)) {
    if (resp3) {
      putByte(40);
      return putLine(state);
    }
    putString(state);
    pop(state, 1);
    return true;
  }
  if (field(state, "verbatim_string", TABLE)) {
    const isPut = putVerbatim(state);
    pop(state, 1);
    return isPut;
  }
  return false;
}

/** Pushes a field and returns true if the field exists and has the wanted type. */
function field(state: u32, name: string, wanted: i32): bool {
  getField(state, name);
  if (type(state, -1) == wanted) return true;
  pop(state, 1);
  return false;
}

/** Writes and pops the string on top of the stack, replacing CR and LF with spaces. */
function putLine(state: u32): bool {
  const text = tolstring(state, -1, <u32>LENGTH);
  const length = load<u32>(LENGTH);
  spend(length);
  expect(length + 2);
  for (let i: u32 = 0; i < length; i++) {
    const byte = load<u8>(text + i);
    store<u8>(textNext + i, byte == 13 || byte == 10 ? 32 : byte);
  }
  putTo(textNext + length);
  putText("\r\n");
  pop(state, 1);
  return true;
}

function putString(state: u32): void {
  const text = tolstring(state, -1, <u32>LENGTH);
  const length = load<u32>(LENGTH);
  putHead(36, length);
  putBytes(text, length);
  putText("\r\n");
}

function putDouble(value: f64): void {
  if (resp3) {
    putByte(44);
    putNumber(value, 0);
    putText("\r\n");
    return;
  }
  // The length must come first, so format the number after a gap and then move it into place.
  expect(64);
  const start = textNext;
  putTo(start + 8);
  putNumber(value, 0);
  const length = textNext - start - 8;
  putTo(start);
  putHead(36, length);
  putBytes(start + 8, length);
  putText("\r\n");
}

function putVerbatim(state: u32): bool {
  getField(state, "string");
  pushvalue(state, -2);
  getField(state, "format");
  remove(state, -2);
  const isWhole = type(state, -1) == STRING && type(state, -2) == STRING;
  if (isWhole) {
    const format = tolstring(state, -1, <u32>LENGTH);
    const formatLength = min<u32>(load<u32>(LENGTH), 3);
    const text = tolstring(state, -2, <u32>LENGTH);
    const length = load<u32>(LENGTH);
    putHead(resp3 ? 61 : 36, resp3 ? length + 4 : length);
    if (resp3) {
      for (let i: u32 = 0; i < 3; i++) putByte(i < formatLength ? load<u8>(format + i) : 32);
      putByte(58);
    }
    putBytes(text, length);
    putText("\r\n");
  }
  pop(state, 2);
  return isWhole;
}

/** Writes the array elements up to the first nil. */
function putItems(state: u32): void {
  let count = 0;
  while (hasItem(state, count + 1)) count++;
  putHead(42, count);
  for (let item = 1; item <= count; item++) {
    rawgeti(state, -1, item);
    put(state);
    pop(state, 1);
  }
}

function hasItem(state: u32, item: i32): bool {
  rawgeti(state, -1, item);
  const isThere = type(state, -1) != NIL;
  pop(state, 1);
  return isThere;
}

function putMap(state: u32): void {
  const pairs = countFields(state);
  putHead(resp3 ? 37 : 42, resp3 ? pairs : pairs * 2);
  pushnil(state);
  while (next(state, -2) != 0) {
    putKey(state);
    put(state);
    pop(state, 1);
  }
}

function putSet(state: u32): void {
  putHead(resp3 ? 126 : 42, countFields(state));
  pushnil(state);
  while (next(state, -2) != 0) {
    putKey(state);
    pop(state, 1);
  }
}

function countFields(state: u32): i32 {
  let count = 0;
  pushnil(state);
  while (next(state, -2) != 0) {
    pop(state, 1);
    count++;
  }
  return count;
}

function putKey(state: u32): void {
  pushvalue(state, -2);
  put(state);
  pop(state, 1);
}

function putHead(kind: u32, value: i64): void {
  expect(32);
  store<u8>(textNext, <u8>kind);
  const end = writeInteger(textNext + 1, value);
  store<u16>(end, 0x0a0d);
  putTo(end + 2);
}

function putNull(): void {
  putText(resp3 ? "_\r\n" : "$-1\r\n");
}
