// The standard Lua functions that Redis modifies: those that write to tables or load code.

import { beginText, putBytes, putText } from "./buffers";
import { noteUnrepeatable } from "./control";
import {
  checkany,
  checklstring,
  checktype,
  error,
  getmetatable,
  insert,
  NIL,
  pushnil,
  rawget,
  rawset,
  replace,
  setmetatable,
  settop,
  TABLE,
  tolstring,
  type,
} from "./lua";
import { loadText, setGlobalsOfLoaded } from "./run";
import { findReal, isReadOnly } from "./sealed";
import { badArgument, fail, failWithText, getField, push } from "./text";

const LENGTH: usize = memory.data(4, 4);
const READ_ONLY = "Attempt to modify a readonly table";

function requireOpen(state: u32): void {
  if (!isReadOnly(state, 1) && !findReal(state, 1)) return;
  push(state, READ_ONLY);
  error(state);
}

export function readOnly(state: u32): i32 {
  return fail(state, READ_ONLY);
}

/** Raises the error for reading an undefined global variable. */
export function missingGlobal(state: u32): i32 {
  beginText();
  putText("Script attempted to access nonexistent global variable '");
  const name = tolstring(state, 2, <u32>LENGTH);
  if (name != 0) putBytes(name, load<u32>(LENGTH));
  putText("'");
  return failWithText(state);
}

export function rawGet(state: u32): i32 {
  checktype(state, 1, TABLE);
  checkany(state, 2);
  settop(state, 2);
  if (findReal(state, 1)) replace(state, 1);
  rawget(state, 1);
  return 1;
}

export function rawSet(state: u32): i32 {
  checktype(state, 1, TABLE);
  checkany(state, 2);
  checkany(state, 3);
  settop(state, 3);
  requireOpen(state);
  rawset(state, 1);
  return 1;
}

export function setMetatable(state: u32): i32 {
  const kind = type(state, 2);
  checktype(state, 1, TABLE);
  if (kind != NIL && kind != TABLE) return badArgument(state, 2, "nil or table expected");
  if (getmetatable(state, 1) != 0) {
    getField(state, "__metatable");
    if (type(state, -1) != NIL) {
      requireOpen(state);
      return fail(state, "cannot change a protected metatable");
    }
  }
  if (isReadOnly(state, 1)) requireOpen(state);
  // The metatable can make the table weak, now or later.
  noteUnrepeatable();
  settop(state, 2);
  setmetatable(state, 1);
  return 1;
}

export function loadString(state: u32): i32 {
  const code = checklstring(state, 1, <u32>LENGTH);
  const length = load<u32>(LENGTH);
  const name = type(state, 2) <= NIL ? code : checklstring(state, 2, 0);
  if (loadText(state, code, length, name) == 0) {
    setGlobalsOfLoaded(state);
    return 1;
  }
  pushnil(state);
  insert(state, -2);
  return 2;
}
