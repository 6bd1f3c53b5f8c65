// Implements cjson.encode(), with the output format and error messages of lua-cjson 2.1.

import { beginText, expect, putByte, putText, putTo, setRaiser, textLength, textNext, textStart } from "./buffers";
import { isOriginal } from "./control";
import { ARRAY_MARK, AS_NULL, digits, invalidOut, mostNestedOut, OFF, sparseAsObjects, sparseRatio, sparseSafe } from "./json-settings";
import {
  BOOLEAN,
  checkstack,
  getmetatable,
  gettop,
  LIGHT_USERDATA,
  next,
  NIL,
  NUMBER,
  objlen,
  pop,
  pushlstring,
  pushnil,
  rawgeti,
  STRING,
  TABLE,
  toboolean,
  tolstring,
  tonumber,
  touserdata,
  type,
  typename,
} from "./lua";
import { highestIndex, itemsSeen } from "./table-keys";
import { badArgument, failWithText, getField, putInteger, putNumber } from "./text";
import { spend, VALUE_WORK } from "./work";

const LENGTH: usize = memory.data(4, 4);

export function jsonEncode(state: u32): i32 {
  if (gettop(state) != 1) return badArgument(state, 1, "expected 1 argument");
  setRaiser(state);
  beginText();
  put(state, 0);
  pushlstring(state, textStart, textLength());
  return 1;
}

/** Encodes the value on top of the Lua stack. */
function put(state: u32, depth: i32): void {
  spend(VALUE_WORK);
  switch (type(state, -1)) {
    case STRING:
      putString(state, -1);
      return;
    case NUMBER:
      putJsonNumber(state, -1);
      return;
    case BOOLEAN:
      putText(toboolean(state, -1) != 0 ? "true" : "false");
      return;
    case TABLE: {
      if (depth >= mostNestedOut || checkstack(state, 3) == 0) {
        beginText();
        putText("Cannot serialise, excessive nesting (");
        putInteger(depth + 1);
        putText(")");
        failWithText(state);
      }
      if (isMarkedAsArray(state)) {
        putList(state, objlen(state, -1), depth + 1);
        return;
      }
      const length = listLength(state);
      if (length > 0) putList(state, length, depth + 1);
      else putObject(state, depth + 1);
      return;
    }
    case NIL:
      putText("null");
      return;
    case LIGHT_USERDATA:
      if (touserdata(state, -1) == 0) {
        putText("null");
        return;
      }
  }
  refuse(state, -1, "type not supported");
}

function refuse(state: u32, index: i32, reason: string): void {
  beginText();
  putText("Cannot serialise ");
  let name = typename(state, type(state, index));
  for (let byte = load<u8>(name); byte != 0; byte = load<u8>(++name)) putByte(byte);
  putText(": ");
  putText(reason);
  failWithText(state);
}

/**
 * Returns true if the table on top of the stack has the array metatable of
 * cjson.decode_array_with_array_mt().
 */
function isMarkedAsArray(state: u32): bool {
  if (isOriginal() || getmetatable(state, -1) == 0) return false;
  getField(state, ARRAY_MARK);
  const isMarked = toboolean(state, -1) != 0;
  pop(state, 2);
  return isMarked;
}

/**
 * Returns the highest index of the table on top of the stack, or -1 if the table must be encoded as
 * an object.
 */
function listLength(state: u32): i32 {
  const most = highestIndex(state);
  if (most < 0) return -1;
  if (sparseRatio > 0 && most > itemsSeen * sparseRatio && most > sparseSafe) {
    if (sparseAsObjects == OFF) refuse(state, -1, "excessively sparse array");
    return -1;
  }
  return <i32>most;
}

function putList(state: u32, length: i32, depth: i32): void {
  putByte(91);
  for (let item = 1; item <= length; item++) {
    if (item > 1) putByte(44);
    rawgeti(state, -1, item);
    put(state, depth);
    pop(state, 1);
  }
  putByte(93);
}

function putObject(state: u32, depth: i32): void {
  putByte(123);
  let isFirst = true;
  pushnil(state);
  while (next(state, -2) != 0) {
    if (!isFirst) putByte(44);
    isFirst = false;
    const kind = type(state, -2);
    if (kind == NUMBER) {
      putByte(34);
      putJsonNumber(state, -2);
      putByte(34);
    } else if (kind == STRING) putString(state, -2);
    else refuse(state, -2, "table key must be a number or string");
    putByte(58);
    put(state, depth);
    pop(state, 1);
  }
  putByte(125);
}

function putJsonNumber(state: u32, index: i32): void {
  const value = tonumber(state, index);
  if (isFinite(value)) {
    putNumber(value, digits);
    return;
  }
  if (invalidOut == OFF) refuse(state, index, "must not be NaN or Inf");
  if (invalidOut == AS_NULL) putText("null");
  else putText(isNaN(value) ? "nan" : value > 0 ? "inf" : "-inf");
}

function putString(state: u32, index: i32): void {
  const text = tolstring(state, index, <u32>LENGTH);
  const length = load<u32>(LENGTH);
  spend(length);
  // An escaped byte takes at most six bytes, but most strings need far less space.
  expect(length > 4096 ? length + 16 : length * 6 + 2);
  putByte(34);
  for (let i: u32 = 0; i < length; i++) {
    const byte = load<u8>(text + i);
    if (byte >= 32 && byte != 34 && byte != 92 && byte != 47 && byte != 127) putByte(byte);
    else putEscaped(byte);
  }
  putByte(34);
}

function putEscaped(byte: u32): void {
  expect(6);
  let letter: u32 = byte;
  switch (byte) {
    case 8:
      letter = 98;
      break;
    case 9:
      letter = 116;
      break;
    case 10:
      letter = 110;
      break;
    case 12:
      letter = 102;
      break;
    case 13:
      letter = 114;
      break;
    case 34:
    case 47:
    case 92:
      break;
    default: {
      store<u32>(textNext, 0x3030755c);
      store<u8>(textNext, <u8>(48 + (byte >> 4)), 4);
      const low = byte & 15;
      store<u8>(textNext, <u8>(low < 10 ? 48 + low : 87 + low), 5);
      putTo(textNext + 6);
      return;
    }
  }
  store<u8>(textNext, 92);
  store<u8>(textNext, <u8>letter, 1);
  putTo(textNext + 2);
}
