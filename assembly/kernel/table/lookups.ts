// Counts the keyspace hits and misses of read commands.

import { isHeld } from "../clock";
import { RING } from "../features";
import { floorLimit, forgetLookup } from "./evictions";
import { listsReads, noteRead } from "./read-keys";

export let hits: u64 = 0;
export let misses: u64 = 0;

export function lookupsInit(): void {
  hits = 0;
  misses = 0;
}

// @ts-ignore: decorator
@inline
export function noteHit(record: u32): void {
  if (record != 0) hits++;
  else misses++;
  if (RING && listsReads && record != 0) noteRead(record);
  // A script holds its stamp, and decides by its reads what it writes.
  if (RING && record == 0 && floorLimit != 0 && !isHeld) forgetLookup();
}

/** Undoes the count of a hit or miss, because the command will run again. */
export function forgetHit(record: u32): void {
  if (record != 0) hits--;
  else misses--;
}
