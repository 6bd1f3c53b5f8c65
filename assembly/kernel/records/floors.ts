// The floor of each database: the stamp of its newest FLUSHALL or FLUSHDB in a ring. Everything at
// or below the floor is deleted, and is refused if it arrives later from another member.
//
//   per database   0 u64 stamp   8 u64 node

import { DATABASES } from "./databases";

const FLOOR_BYTES: u32 = 16;
const FLOORS: u32 = DATABASES;
const floors: usize = memory.data(FLOORS * FLOOR_BYTES, 16);

export function floorsInit(): void {
  memory.fill(floors, 0, FLOORS * FLOOR_BYTES);
}

/** Returns the stamp of a database's floor, or 0 if it has none. */
// @ts-ignore: decorator
@inline
export function floorStamp(database: u32): u64 {
  return load<u64>(floors + database * FLOOR_BYTES);
}

// @ts-ignore: decorator
@inline
export function floorNode(database: u32): u32 {
  return load<u32>(floors + database * FLOOR_BYTES, 8);
}

/** Like floorStamp(), but checks the host's database number. */
export function floorOf(database: u32): u64 {
  return database < FLOORS ? floorStamp(database) : 0;
}

export function floorNodeOf(database: u32): u32 {
  return database < FLOORS ? floorNode(database) : 0;
}

export function storeFloor(database: u32, stamp: u64, node: u32): void {
  store<u64>(floors + database * FLOOR_BYTES, stamp);
  store<u64>(floors + database * FLOOR_BYTES, <u64>node, 8);
}
