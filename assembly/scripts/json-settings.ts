// The cjson settings that scripts can change. Every script starts with the Redis defaults.

import { BOOLEAN, checknumber, gettop, NIL, pushboolean, pushnil, pushnumber, STRING, toboolean, tolstring, type } from "./lua";
import { badArgument, badArgumentWithText, push, putInteger } from "./text";
import { beginText, putBytes, putText } from "./buffers";

export const OFF: i32 = 0;
export const ON: i32 = 1;
export const AS_NULL: i32 = 2;

export let sparseAsObjects: i32 = OFF;
export let sparseRatio: i32 = 2;
export let sparseSafe: i32 = 10;
export let mostNestedOut: i32 = 1000;
export let mostNestedIn: i32 = 1000;
export let digits: i32 = 14;
export let invalidOut: i32 = OFF;
export let invalidIn: i32 = ON;
export let marksArrays: i32 = OFF;
let keepsBuffer: i32 = ON;

/** The field of a metatable that marks a table as a JSON array. */
export const ARRAY_MARK = "__is_cjson_array";

const LENGTH: usize = memory.data(4, 4);

export function resetJson(): void {
  sparseAsObjects = OFF;
  sparseRatio = 2;
  sparseSafe = 10;
  mostNestedOut = 1000;
  mostNestedIn = 1000;
  digits = 14;
  invalidOut = OFF;
  invalidIn = ON;
  marksArrays = OFF;
  keepsBuffer = ON;
}

function takeArguments(state: u32, most: i32): void {
  if (gettop(state) > most) badArgument(state, most + 1, "found too many arguments");
  while (gettop(state) < most) pushnil(state);
}

/**
 * Returns and pushes the new value of a numeric setting: the argument at `index`, or the current
 * value if the argument is nil.
 */
function number(state: u32, index: i32, setting: i32, least: i32, most: i32): i32 {
  let value = setting;
  if (type(state, index) != NIL) {
    const given = checknumber(state, index);
    value = <i32>(<i64>given);
    if (given < <f64>least || given > <f64>most) {
      beginText();
      putText("expected integer between ");
      putInteger(least);
      putText(" and ");
      putInteger(most);
      badArgumentWithText(state, index);
    }
  }
  pushnumber(state, value);
  return value;
}

/** Like number(), for an on/off setting. With `hasNull`, "null" is accepted as a third value. */
function choice(state: u32, index: i32, setting: i32, hasNull: bool): i32 {
  let value = setting;
  const kind = type(state, index);
  if (kind == BOOLEAN) value = toboolean(state, index);
  else if (kind != NIL) {
    if (kind != STRING) badArgument(state, index, "string expected");
    const text = tolstring(state, index, <u32>LENGTH);
    const length = load<u32>(LENGTH);
    if (length == 3 && load<u16>(text) == 0x666f && load<u8>(text, 2) == 0x66) value = OFF;
    else if (length == 2 && load<u16>(text) == 0x6e6f) value = ON;
    else if (hasNull && length == 4 && load<u32>(text) == 0x6c6c756e) value = AS_NULL;
    else {
      beginText();
      putText("invalid option '");
      putBytes(text, length);
      putText("'");
      badArgumentWithText(state, index);
    }
  }
  if (value == AS_NULL) push(state, "null");
  else pushboolean(state, value);
  return value;
}

export function jsonSparse(state: u32): i32 {
  takeArguments(state, 3);
  const asObjects = choice(state, 1, sparseAsObjects, false);
  const ratio = number(state, 2, sparseRatio, 0, i32.MAX_VALUE);
  sparseSafe = number(state, 3, sparseSafe, 0, i32.MAX_VALUE);
  sparseRatio = ratio;
  sparseAsObjects = asObjects;
  return 3;
}

export function jsonDepthOut(state: u32): i32 {
  takeArguments(state, 1);
  mostNestedOut = number(state, 1, mostNestedOut, 1, i32.MAX_VALUE);
  return 1;
}

export function jsonDepthIn(state: u32): i32 {
  takeArguments(state, 1);
  mostNestedIn = number(state, 1, mostNestedIn, 1, i32.MAX_VALUE);
  return 1;
}

export function jsonPrecision(state: u32): i32 {
  takeArguments(state, 1);
  digits = number(state, 1, digits, 1, 14);
  return 1;
}

export function jsonInvalidOut(state: u32): i32 {
  takeArguments(state, 1);
  invalidOut = choice(state, 1, invalidOut, true);
  return 1;
}

export function jsonInvalidIn(state: u32): i32 {
  takeArguments(state, 1);
  invalidIn = choice(state, 1, invalidIn, false);
  return 1;
}

export function jsonArrayMetatable(state: u32): i32 {
  takeArguments(state, 1);
  marksArrays = choice(state, 1, marksArrays, false);
  return 1;
}

export function jsonKeepBuffer(state: u32): i32 {
  takeArguments(state, 1);
  keepsBuffer = choice(state, 1, keepsBuffer, false);
  return 1;
}
