// Frees the element tombstones that are not newer than the horizon of their range (table/graves.ts).

import { elementStamp } from "../collections/element";
import { leafCount } from "../collections/leaf";
import { elementsBefore, highestKey, leaf, readKeys } from "../collections/nodes";
import { openMark } from "../collections/readers";
import { dropRemoved, openRemoved, removedAt, removedCount, removedElements } from "../collections/removed";
import { seekHash, seekRank } from "../collections/tree";
import { keyHash } from "../records/key-hash";
import { FLAG_OBJECT, recordFlags, recordKey, recordKeyLength } from "../records/record";
import { REMOVED_AT, stateDigest, stateOf } from "../records/state";
import { rangeOf } from "../ring/coordinate/route";
import { recordDigestWith } from "../table/digests";
import { horizonOf, noteCollected, noteGrave } from "../table/graves";
import { slotRecord, tableEntries } from "../table/table";
import { SWEEP_SLOTS, tableSweep, tableSweepNext } from "../table/table-walk";
import { flushJournal } from "./effects";
import { beginStateFrame } from "./frame-writer";
import { currentRecord } from "./host";

/** The number of tombstones that one call examines, about. It takes about a millisecond. */
const SLICE_TOMBSTONES: u32 = 4096;

/**
 * Frees element tombstones in about `slots` slots of a database, from `hash` on. A key with many is
 * only encoded as an empty state frame, and the host calls freeRemovedAt() for it. Returns the hash
 * at which to continue, or 0 at the end.
 */
export function freeRemoved(database: u32, hash: u32, slots: u32, keepsGraves: bool): u32 {
  if (removedElements == 0 || tableEntries(database) == 0) return 0;
  flushJournal();
  let position = hash;
  let examined: u32 = 0;
  for (let looked: u32 = 0; looked < slots && examined < SLICE_TOMBSTONES; looked += SWEEP_SLOTS) {
    const first = tableSweep(database, position);
    for (let slot = first; slot < first + (SWEEP_SLOTS << 3); slot += 8) {
      const held = slotRecord(slot);
      const count = removedIn(held);
      if (count == 0) continue;
      if (examined + count > SLICE_TOMBSTONES) {
        beginStateFrame(held, 0);
      } else {
        examined += count;
        freeRanks(held, 0, count, keepsGraves);
      }
    }
    position = tableSweepNext(database, position);
    if (position == 0) break;
  }
  return position;
}

/**
 * Frees a slice of the element tombstones of a key, starting at the hash of a name. Returns the hash
 * at which to continue, or 0 at the end.
 */
export function freeRemovedAt(database: u32, key: u32, length: u32, from: u64, keepsGraves: bool): u64 {
  const held = currentRecord(database, keyHash(key, length), key, length);
  if (removedIn(held) == 0) return 0;
  flushJournal();
  const tree = stateOf(held) + REMOVED_AT;
  seekHash(tree, from);
  const first = elementsBefore();
  seekRank(tree, min(first + SLICE_TOMBSTONES, removedCount(stateOf(held)) - 1));
  readKeys();
  const next = highestKey + 1;
  freeRanks(held, first, elementsBefore() + leafCount(leaf), keepsGraves);
  return next;
}

function removedIn(held: u32): u32 {
  return held != 0 && recordFlags(held) & FLAG_OBJECT ? removedCount(stateOf(held)) : 0;
}

function freeRanks(held: u32, first: u32, end: u32, keepsGraves: bool): void {
  const state = stateOf(held);
  const range = rangeOf(recordKey(held), recordKeyLength(held));
  const horizon = horizonOf(range);
  openMark(0);
  for (let rank = end; rank > first; rank--) {
    openRemoved(state, rank - 1);
    if (removedAt() > horizon) continue;
    if (keepsGraves) noteGrave(range, elementStamp());
    noteCollected();
    dropRemoved(state);
  }
  recordDigestWith(held, stateDigest(state));
}
