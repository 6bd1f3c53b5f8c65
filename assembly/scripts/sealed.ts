// Sealed tables, which scripts can read but not change. The patches of Lua refuse every write to a
// table that has the read-only bit.
//
// In log version 1, a sealed table is an empty proxy instead. Its metatable refuses writes
// (__newindex) and refers to the real table (__index and __real).

import { isOriginal } from "./control";
import { getmetatable, pop, remove, settop, TABLE, toboolean, topointer, type } from "./lua";
import { getField } from "./text";

/**
 * The offset of a table's garbage collector marks, and a bit in that byte that the collector does
 * not use.
 */
const MARKS: usize = 5;
const READ_ONLY: u8 = 128;

export function setReadOnly(state: u32, index: i32, isSet: bool): void {
  const table = topointer(state, index);
  store<u8>(table, (load<u8>(table, MARKS) & ~READ_ONLY) | (isSet ? READ_ONLY : 0), MARKS);
}

export function isReadOnly(state: u32, index: i32): bool {
  return (load<u8>(topointer(state, index), MARKS) & READ_ONLY) != 0;
}

/**
 * Sets or clears the read-only bit for the prelude. Takes (table, isReadOnly) and returns the
 * table.
 */
export function protect(state: u32): i32 {
  setReadOnly(state, 1, toboolean(state, 2) != 0);
  settop(state, 1);
  return 1;
}

/** Pushes the real table of a proxy. Returns false, and pushes nothing, for any other table. */
export function findReal(state: u32, index: i32): bool {
  if (!isOriginal() || getmetatable(state, index) == 0) return false;
  getField(state, "__real");
  remove(state, -2);
  if (type(state, -1) == TABLE) return true;
  pop(state, 1);
  return false;
}
