// Implements cjson.decode(), with the error messages of lua-cjson 2.1.

import { beginText, expect, putText, putTo, setRaiser, textLength, textNext, textStart } from "./buffers";
import { isDigit, numberLength, numberOf } from "./json-numbers";
import { ARRAY_MARK, marksArrays, mostNestedIn, OFF } from "./json-settings";
import {
  checklstring,
  checkstack,
  createtable,
  gettop,
  pushboolean,
  pushlightuserdata,
  pushlstring,
  pushnumber,
  rawset,
  rawseti,
  setmetatable,
} from "./lua";
import { setReadOnly } from "./sealed";
import { badArgument, fail, failWithText, putInteger, setField } from "./text";
import { spend, VALUE_WORK } from "./work";

const LENGTH: usize = memory.data(4, 4);

/** The start of the input and the current read position. */
let start: u32 = 0;
let at: u32 = 0;

export function jsonDecode(state: u32): i32 {
  if (gettop(state) != 1) return badArgument(state, 1, "expected 1 argument");
  setRaiser(state);
  start = checklstring(state, 1, <u32>LENGTH);
  at = start;
  spend(load<u32>(LENGTH));
  if (load<u32>(LENGTH) >= 2 && (load<u8>(start) == 0 || load<u8>(start, 1) == 0)) {
    return fail(state, "JSON parser does not support UTF-16 or UTF-32");
  }
  skip();
  pushValue(state, 0);
  skip();
  if (load<u8>(at) != 0) unexpected(state, "the end");
  return 1;
}

// @ts-ignore: decorator
@inline
function skip(): void {
  let byte = load<u8>(at);
  while (byte == 32 || byte - 9 < 2 || byte == 13) byte = load<u8>(++at);
}

/** Parses the next value and pushes it onto the Lua stack. */
function pushValue(state: u32, depth: i32): void {
  spend(VALUE_WORK);
  switch (load<u8>(at)) {
    case 34:
      pushString(state, "value");
      return;
    case 123:
      pushObject(state, descend(state, depth));
      return;
    case 91:
      pushList(state, descend(state, depth));
      return;
    case 116:
      if (!isWord(0x65757274, 0, 4)) break;
      at += 4;
      pushboolean(state, 1);
      return;
    case 102:
      if (!isWord(0x736c6166, 101, 5)) break;
      at += 5;
      pushboolean(state, 0);
      return;
    case 110:
      if (!isWord(0x6c6c756e, 0, 4)) break;
      at += 4;
      pushlightuserdata(state, 0);
      return;
  }
  const length = numberLength(at);
  if (length == 0) unexpected(state, "value");
  pushnumber(state, numberOf(at, length));
  at += length;
}

function isWord(letters: u32, fifth: u32, length: u32): bool {
  return load<u32>(at) == letters && (length == 4 || load<u8>(at, 4) == fifth);
}

function descend(state: u32, depth: i32): i32 {
  if (depth < mostNestedIn && checkstack(state, 3) != 0) return depth + 1;
  beginText();
  putText("Found too many nested data structures (");
  putInteger(depth + 1);
  putText(") at character ");
  putInteger(at - start + 1);
  failWithText(state);
  return 0;
}

function pushObject(state: u32, depth: i32): void {
  createtable(state, 0, 0);
  at++;
  skip();
  if (load<u8>(at) == 125) {
    at++;
    return;
  }
  while (true) {
    if (load<u8>(at) != 34) unexpected(state, "object key string");
    pushString(state, "object key string");
    skip();
    if (load<u8>(at) != 58) unexpected(state, "colon");
    at++;
    skip();
    pushValue(state, depth);
    rawset(state, -3);
    skip();
    const byte = load<u8>(at);
    if (byte != 125 && byte != 44) unexpected(state, "comma or object end");
    at++;
    if (byte == 125) return;
    skip();
  }
}

/** Gives the table on top a metatable, so that it is encoded as an array even when it is empty. */
function markAsArray(state: u32): void {
  if (checkstack(state, 4) == 0) fail(state, "stack overflow");
  createtable(state, 0, 1);
  pushboolean(state, 1);
  setField(state, ARRAY_MARK);
  setReadOnly(state, -1, true);
  setmetatable(state, -2);
}

function pushList(state: u32, depth: i32): void {
  createtable(state, 0, 0);
  if (marksArrays != OFF) markAsArray(state);
  at++;
  skip();
  if (load<u8>(at) == 93) {
    at++;
    return;
  }
  for (let item = 1; ; item++) {
    pushValue(state, depth);
    rawseti(state, -2, item);
    skip();
    const byte = load<u8>(at);
    if (byte != 93 && byte != 44) unexpected(state, "comma or array end");
    at++;
    if (byte == 93) return;
    skip();
  }
}

// ---- Strings ----

/** Parses a string and pushes it. `wanted` names the expected token in error messages. */
function pushString(state: u32, wanted: string): void {
  const first = ++at;
  let byte = load<u8>(at);
  while (byte != 34 && byte != 92 && byte != 0) byte = load<u8>(++at);
  if (byte == 34) {
    pushlstring(state, first, at - first);
    at++;
    return;
  }
  beginText();
  copyTo(first);
  while (byte != 34) {
    if (byte == 0) refuse(state, wanted, "unexpected end of string");
    if (byte == 92) readEscape(state, wanted);
    const from = at;
    byte = load<u8>(at);
    while (byte != 34 && byte != 92 && byte != 0) byte = load<u8>(++at);
    copyTo(from);
  }
  at++;
  pushlstring(state, textStart, textLength());
}

/** Appends the input between `from` and the read position to the text buffer. */
function copyTo(from: u32): void {
  const length = at - from;
  expect(length + 4);
  memory.copy(textNext, from, length);
  putTo(textNext + length);
}

function readEscape(state: u32, wanted: string): void {
  let byte = load<u8>(at, 1);
  switch (byte) {
    case 34:
    case 47:
    case 92:
      break;
    case 98:
      byte = 8;
      break;
    case 102:
      byte = 12;
      break;
    case 110:
      byte = 10;
      break;
    case 114:
      byte = 13;
      break;
    case 116:
      byte = 9;
      break;
    case 117:
      readCodePoint(state, wanted);
      return;
    default:
      refuse(state, wanted, "invalid escape code");
  }
  expect(1);
  store<u8>(textNext, byte);
  putTo(textNext + 1);
  at += 2;
}

function readCodePoint(state: u32, wanted: string): void {
  let point = hexAt(at + 2);
  let length: u32 = 6;
  if ((point & 0xfffff800) == 0xd800) {
    const low = point < 0xdc00 && load<u16>(at, 6) == 0x755c ? hexAt(at + 8) : -1;
    if ((low & 0xfffffc00) != 0xdc00) point = -1;
    else point = ((point & 0x3ff) << 10) + (low & 0x3ff) + 0x10000;
    length = 12;
  }
  if (point < 0) refuse(state, wanted, "invalid unicode escape code");
  expect(4);
  const to = textNext;
  if (point < 0x80) {
    store<u8>(to, <u8>point);
    putTo(to + 1);
  } else if (point < 0x800) {
    store<u8>(to, <u8>(0xc0 | (point >> 6)));
    store<u8>(to, <u8>(0x80 | (point & 63)), 1);
    putTo(to + 2);
  } else if (point < 0x10000) {
    store<u8>(to, <u8>(0xe0 | (point >> 12)));
    store<u8>(to, <u8>(0x80 | ((point >> 6) & 63)), 1);
    store<u8>(to, <u8>(0x80 | (point & 63)), 2);
    putTo(to + 3);
  } else {
    store<u8>(to, <u8>(0xf0 | (point >> 18)));
    store<u8>(to, <u8>(0x80 | ((point >> 12) & 63)), 1);
    store<u8>(to, <u8>(0x80 | ((point >> 6) & 63)), 2);
    store<u8>(to, <u8>(0x80 | (point & 63)), 3);
    putTo(to + 4);
  }
  at += length;
}

/** Parses four hexadecimal digits. Returns -1 if they are invalid. */
function hexAt(from: u32): i32 {
  let value = 0;
  for (let i: u32 = 0; i < 4; i++) {
    const byte = <i32>load<u8>(from + i);
    const letter = byte | 32;
    if (byte >= 48 && byte <= 57) value = (value << 4) | (byte - 48);
    else if (letter >= 97 && letter <= 102) value = (value << 4) | (letter - 87);
    else return -1;
  }
  return value;
}

// ---- Errors ----

function refuse(state: u32, wanted: string, found: string): void {
  const place = at - start + 1;
  beginText();
  putText("Expected ");
  putText(wanted);
  putText(" but found ");
  putText(found);
  putText(" at character ");
  putInteger(place);
  failWithText(state);
}

/** Raises an error that names the expected token and the token that was found. */
function unexpected(state: u32, wanted: string): void {
  const byte = load<u8>(at);
  let found = "invalid token";
  switch (byte) {
    case 0:
      found = "T_END";
      break;
    case 123:
      found = "T_OBJ_BEGIN";
      break;
    case 125:
      found = "T_OBJ_END";
      break;
    case 91:
      found = "T_ARR_BEGIN";
      break;
    case 93:
      found = "T_ARR_END";
      break;
    case 58:
      found = "T_COLON";
      break;
    case 44:
      found = "T_COMMA";
      break;
    case 34: {
      const from = at;
      pushString(state, wanted);
      at = from;
      found = "T_STRING";
      break;
    }
    case 116:
      if (isWord(0x65757274, 0, 4)) found = "T_BOOLEAN";
      break;
    case 102:
      if (isWord(0x736c6166, 101, 5)) found = "T_BOOLEAN";
      break;
    case 110:
      if (isWord(0x6c6c756e, 0, 4)) found = "T_NULL";
      break;
  }
  if (found == "invalid token") {
    if (numberLength(at) != 0) found = "T_NUMBER";
    else if (isDigit(byte) || byte == 45) found = "invalid number";
  }
  refuse(state, wanted, found);
}
