// Prefetches the slots and records of several keys, so that their cache misses overlap.

import { RING } from "../features";
import { PAGE_BYTES } from "../memory/pages";
import { slotRecord, tableProbeFrom } from "./table";

/** Keeps the loads from being optimised away. */
// biome-ignore lint/correctness/noUnusedVariables: the compiler removes loads whose result is not stored
let touched: u32 = 0;

/**
 * Looks up `count` keys by hash. Replaces each home slot at `first` with the slot that most likely
 * holds the key, or 0.
 */
export function lookUpTogether(hashes: u32, first: u32, count: u32): void {
  const end = first + (count << 2);
  let loaded: u32 = 0;
  // Nothing is ever written at or just after address 0, so it reads as empty slots.
  for (let at = first; at < end; at += 4) {
    // Load both ends of the eight slots that are probed next, within the segment.
    const home = load<u32>(at);
    loaded ^= load<u32>(home) ^ load<u32>(min(home + 56, home | (PAGE_BYTES - 8)));
  }
  for (let at = first; at < end; at += 4) {
    const home = load<u32>(at);
    if (home != 0) store<u32>(at, tableProbeFrom(home, load<u32>(hashes + (at - first))));
  }
  // Load both ends, because the record of a small value usually spans two cache lines.
  for (let at = first; at < end; at += 4) {
    const record = slotRecord(load<u32>(at));
    loaded ^= load<u32>(record) ^ load<u32>(record, RING ? 52 : 36);
  }
  touched ^= loaded;
}
