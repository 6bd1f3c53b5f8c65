// Keys that clients wait at (BLPOP, XREAD …): which of them have been written or removed, for the
// host to look at between two commands. The host knows the clients. Here is only how many of their
// keys share some bits of the hash, so that a write of any other key is done with one look.

import { observe, WAITS } from "./observers";

/** Bits of the hash that are looked at. */
const COUNTS: u32 = 4096;
/** Keys that a command may write before nobody counts them any more. */
const ROOM: u32 = 1024;

const counts: usize = memory.data(COUNTS * 4, 16);
/** u32 database, u32 hash, of each key that was written. */
const ready: usize = memory.data(ROOM * 8, 16);
/** How many these are; ROOM + 1: more than there was room for. */
export let readyCount: u32 = 0;

/** Keys that somebody waits at. */
let awaited: u32 = 0;

export function awaitedInit(): void {
  memory.fill(counts, 0, COUNTS * 4);
  readyCount = 0;
  awaited = 0;
}

// @ts-ignore: decorator
@inline
function countOf(hash: u32): usize {
  return counts + ((hash & (COUNTS - 1)) << 2);
}

/** Notes that somebody waits at one more key of this hash (`by` 1), or at one less (-1). */
export function awaitHash(hash: u32, by: i32): void {
  store<u32>(countOf(hash), load<u32>(countOf(hash)) + by);
  awaited += by;
  observe(WAITS, awaited != 0);
}

/** Notes that a key was written or removed. Only while somebody waits. */
export function noteReady(database: u32, hash: u32): void {
  if (load<u32>(countOf(hash)) == 0 || readyCount > ROOM) return;
  if (readyCount == ROOM) {
    readyCount++;
    return;
  }
  const place = ready + (readyCount << 3);
  if (readyCount != 0 && load<u32>(place - 8) == database && load<u32>(place - 4) == hash) return;
  store<u32>(place, database);
  store<u32>(place, hash, 4);
  readyCount++;
}

/** Notes that a whole database was changed. */
export function noteAllReady(): void {
  readyCount = ROOM + 1;
}

/** Where the keys are that were written. */
export function readyKeys(): u32 {
  return <u32>ready;
}

/**
 * How many they are, more than ROOM: any may have been. From now on they are counted anew.
 */
export function takeReady(): u32 {
  const count = readyCount;
  readyCount = 0;
  return count;
}
