/** Reads a table for a snapshot, in steps of a few milliseconds, also if a collection is huge. */

import { FRAME_AT } from "../../base/layouts/frames.ts";
import { encodeWrite } from "../../link/frame.ts";
import { tablePages } from "../../store/disk/table-writer.ts";
import { Elements } from "../../store/elements.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { AUX_LEFT_OUT } from "../../store/kernel/kernel-ring.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { peekRecord } from "../../store/records.ts";
import { filterFrames, isLargeFilter } from "../../store/replication/filter-frames.ts";
import { collectionSlices, recordSlices } from "../../store/replication/record-frames.ts";
import { HeldElements } from "../../store/slices/held-elements.ts";
import { VALUE_KINDS, type ValueSource, valueFrame } from "./server-values.ts";

/** The kernel finds the start of a slice by counting leaves, so few slices are cheaper. */
const SLICE_BYTES = 1024 * 1024;
/** How often a collection is read under writes before it is copied in a single step. */
const MAX_ATTEMPTS = 2;
const NOTHING = new Uint8Array(0);

/**
 * Yields the parts of one page at a time. Each part consists of whole frames, and may be empty. The
 * table may change between two steps only if `mayChange` is true. Throws OutOfMemory.
 */
export function* snapshotSteps(
  store: EmbeddedStore,
  values: ValueSource,
  mayChange: boolean,
): Generator<readonly Uint8Array[], void> {
  yield VALUE_KINDS.flatMap((kind) => {
    const value = values.read(kind);
    return value === undefined ? [] : [valueFrame(kind, value)];
  });
  yield* tablePages(store, "in slices", (database, key) =>
    mayChange ? heldSlices(store, database, key) : recordSlices(store, database, key, SLICE_BYTES),
  );
  yield [stampFrame(store)];
}

/**
 * Yields the slices of a collection as it was at the first slice, while clients change it. If the
 * kernel drops that version, the collection is read again. The new slices have a newer stamp, and
 * so replace the earlier ones when they are loaded.
 */
function* heldSlices(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
): Generator<Uint8Array> {
  if (isLargeFilter(store, database, key)) return yield* filterFrames(store, database, key);
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const { kind } = new Elements(store, database, store.place(key));
    const held = kind === 0 || kind === KIND.string ? undefined : HeldElements.hold(store);
    if (held === undefined) break;
    try {
      // The record has the stamp and the root of the held version, but may be changed or moved.
      const entry = peekRecord(store, database, store.place(key));
      const { memory, records } = store;
      const record = memory.bytes.slice(entry, entry + records.size(memory.words, entry));
      const slices = collectionSlices(store, () => store.place(record).pointer, SLICE_BYTES);
      while (!held.isLost) {
        const slice = slices.next();
        if (slice.done === true) return;
        yield slice.value;
      }
    } finally {
      held.release();
    }
  }
  yield* [...recordSlices(store, database, key, SLICE_BYTES)];
}

/**
 * Returns a frame that only advances the clock of the table that loads it. The newest stamp may
 * belong to a key that has been deleted.
 */
function stampFrame({ newestStamp: stamp }: EmbeddedStore): Uint8Array {
  const head = { database: 0, flags: 0, stamp, expiry: 0n, node: 0 };
  const frame = encodeWrite({ ...head, key: NOTHING, value: NOTHING });
  frame[FRAME_AT.aux] = AUX_LEFT_OUT;
  return frame;
}
