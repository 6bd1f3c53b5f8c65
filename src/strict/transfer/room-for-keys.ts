/**
 * Presizes the index of an empty table for a state that is about to be loaded. The keys arrive in
 * hash order, and hashes are the same on all members. In a small index, thousands of consecutive
 * keys would collide at the same place.
 */

import { FRAME_AT } from "../../base/layouts/frames.ts";
import { FRAME, FRAME_BYTES, frameDatabase } from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";

/** The number of keys at which an index segment splits (assembly/kernel/table/table-grow.ts). */
const PART_KEYS = 7168;

/** `counts` has the approximate number of keys per database. Stops early if memory runs out. */
export function makeRoomFor({ types }: EmbeddedStore, counts: readonly number[]): void {
  for (const [database, count = 0] of counts.entries()) {
    for (let parts = 1; parts * PART_KEYS < count; parts *= 2) {
      for (let part = 0; part < parts; part++) {
        if (types.tableDeepen(database, Math.floor((part / parts) * 2 ** 32)) === 0) return;
      }
    }
  }
}

/** Adds the records in frames of the disk format to the `counts` of their databases. */
export function countKeys(frames: Uint8Array, counts: number[]): void {
  const view = new DataView(frames.buffer, frames.byteOffset, frames.length);
  for (let at = 0; at + FRAME_BYTES.header <= frames.length;) {
    const length = view.getUint32(at, true);
    if (length < FRAME_BYTES.header) break;
    const database = frameDatabase(frames, at);
    if (frames[at + FRAME_AT.type] === FRAME.write) counts[database] = (counts[database] ?? 0) + 1;
    at += length;
  }
}
