// Implements cmsgpack.pack(), with the same encoding as lua-cmsgpack 0.4.

import { beginText, expect, putByte, putBytes, putTo, setRaiser, textLength, textNext, textStart } from "./buffers";
import {
  BOOLEAN,
  checkstack,
  gettop,
  next,
  NUMBER,
  objlen,
  pop,
  pushlstring,
  pushnil,
  pushvalue,
  rawgeti,
  STRING,
  TABLE,
  toboolean,
  tolstring,
  tonumber,
  type,
} from "./lua";
import { highestIndex, itemsSeen } from "./table-keys";
import { badArgument } from "./text";
import { spend, VALUE_WORK } from "./work";

/** Tables that are nested deeper than this are encoded as nil. */
const MOST_NESTED: i32 = 16;

const LENGTH: usize = memory.data(4, 4);

/** Packs all arguments into one string. */
export function msgpackPack(state: u32): i32 {
  const count = gettop(state);
  if (count == 0) return badArgument(state, 0, "MessagePack pack needs input.");
  if (checkstack(state, count) == 0) return badArgument(state, 0, "Too many arguments for MessagePack pack.");
  setRaiser(state);
  beginText();
  for (let index = 1; index <= count; index++) {
    pushvalue(state, index);
    put(state, 0);
  }
  pushlstring(state, textStart, textLength());
  return 1;
}

/** Packs the value on top of the stack, and pops it. */
function put(state: u32, depth: i32): void {
  spend(VALUE_WORK);
  const kind = type(state, -1);
  if (kind == STRING) {
    const text = tolstring(state, -1, <u32>LENGTH);
    const length = load<u32>(LENGTH);
    if (length < 32) putByte(0xa0 | length);
    else if (length < 256) putSized(0xd9, length, 1);
    else putHead(0xda, length);
    putBytes(text, length);
  } else if (kind == BOOLEAN) putByte(toboolean(state, -1) != 0 ? 0xc3 : 0xc2);
  else if (kind == NUMBER) putNumber(tonumber(state, -1));
  else if (kind == TABLE && depth < MOST_NESTED && checkstack(state, 6) != 0) {
    if (isList(state)) putList(state, depth + 1);
    else putMap(state, depth + 1);
  } else putByte(0xc0);
  pop(state, 1);
}

function putNumber(value: f64): void {
  if (value >= -9223372036854775808.0 && value < 9223372036854775808.0 && floor(value) == value) {
    putWhole(<i64>value);
    return;
  }
  if (<f64>(<f32>value) == value) putSized(0xca, reinterpret<u32>(<f32>value), 4);
  else putSized(0xcb, reinterpret<u64>(value), 8);
}

function putWhole(value: i64): void {
  if (value >= 0) {
    if (value < 128) putByte(<u32>value);
    else if (value < 0x100) putSized(0xcc, value, 1);
    else if (value < 0x10000) putSized(0xcd, value, 2);
    else if (value < 0x100000000) putSized(0xce, value, 4);
    else putSized(0xcf, value, 8);
  } else if (value >= -32) putByte(<u32>value & 0xff);
  else if (value >= -0x80) putSized(0xd0, value, 1);
  else if (value >= -0x8000) putSized(0xd1, value, 2);
  else if (value >= -0x80000000) putSized(0xd2, value, 4);
  else putSized(0xd3, value, 8);
}

/** Writes a type byte followed by a big-endian integer of `bytes` bytes. */
function putSized(head: u32, value: u64, bytes: i32): void {
  expect(9);
  store<u8>(textNext, <u8>head);
  store<u64>(textNext, bswap<u64>(value << (64 - (bytes << 3))), 1);
  putTo(textNext + 1 + bytes);
}

/** Writes `head` with a two-byte length, or `head` + 1 with a four-byte length. */
function putHead(head: u32, length: u32): void {
  if (length < 0x10000) putSized(head, length, 2);
  else putSized(head + 1, length, 4);
}

/** Returns true if the keys of the table on top of the stack are exactly 1 to n. */
function isList(state: u32): bool {
  return highestIndex(state) == itemsSeen;
}

function putList(state: u32, depth: i32): void {
  const length = objlen(state, -1);
  if (length < 16) putByte(0x90 | length);
  else putHead(0xdc, length);
  for (let item: u32 = 1; item <= length; item++) {
    rawgeti(state, -1, item);
    put(state, depth);
  }
}

function putMap(state: u32, depth: i32): void {
  let pairs: u32 = 0;
  pushnil(state);
  while (next(state, -2) != 0) {
    pop(state, 1);
    pairs++;
  }
  if (pairs < 16) putByte(0x80 | pairs);
  else putHead(0xde, pairs);
  pushnil(state);
  while (next(state, -2) != 0) {
    pushvalue(state, -2);
    put(state, depth);
    put(state, depth);
  }
}
