// Implements pairs(). It returns Lua's own next(), which the host stores in the registry.

import { checktype, createtable, insert, next, pushnil, pushvalue, rawgeti, rawset, REGISTRY, remove, settop, TABLE } from "./lua";
import { findReal } from "./sealed";

let nextReference: i32 = 0;

export function setNext(reference: i32): void {
  nextReference = reference;
}

/** For a sealed proxy table, iterates over a copy of the real table. */
export function pairs(state: u32): i32 {
  checktype(state, 1, TABLE);
  settop(state, 1);
  if (findReal(state, 1)) copyReal(state);
  rawgeti(state, REGISTRY, nextReference);
  insert(state, 1);
  pushnil(state);
  return 3;
}

/** Replaces the single argument with a copy of the table on top of the stack. */
function copyReal(state: u32): void {
  createtable(state, 0, 16);
  pushnil(state);
  while (next(state, 2) != 0) {
    pushvalue(state, -2);
    insert(state, -2);
    rawset(state, 3);
  }
  remove(state, 2);
  remove(state, 1);
}
