// Encodes a large Bloom filter for table files, strict state copies and buckets, while clients change it.
// These recur under load and are followed by a log of the changes, so they read the filter in place.
// A frozen state (frozen-parts.ts) would keep a second copy of a busy filter each time.
//
// A receiver must never answer from a part of the blocks. The header is therefore in the last frame.
// Only the first frame creates the key, so the others are ignored if it is deleted or evicted in between.

import { ByteWriter } from "../../base/byte-writer.ts";
import { ELEMENT, ELEMENT_BYTES, ELEMENTS_AT } from "../../base/layouts/collections.ts";
import { FILTER } from "../../base/layouts/filters.ts";
import { AUX, FRAME_AT } from "../../base/layouts/frames.ts";
import { encodeWrite, FRAME_FLAG } from "../../link/frame.ts";
import { blockName, WORD_BYTES } from "../bloom/elements.ts";
import { BATCH_BLOCKS, FilterReader, openFilter } from "../bloom/filter-reader.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { expiryOf, peekRecord, stampOfRecord } from "../records.ts";
import type { ModuleElement } from "../types/value-type.ts";
import { recordFrames } from "./record-frames.ts";
import { nodeOf, timeOf } from "./stamp.ts";

/** How often a key is read in steps, before one that keeps being replaced is read in a single step. */
const MAX_ATTEMPTS = 2;
const EXPIRED = 1n;

export const isLargeFilter = (store: EmbeddedStore, database: number, key: Uint8Array): boolean =>
  (openFilter(store.databases[database]!, key)?.size ?? 0) > BATCH_BLOCKS;

/** Yields the frames of a key, in several steps if it holds a large filter. Throws OutOfMemory. */
export function* filterFrames(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
): Generator<Uint8Array, void, void> {
  for (let left = MAX_ATTEMPTS; left > 0 && isLargeFilter(store, database, key); left--) {
    if (yield* readFrames(store, database, key)) return;
  }
  if (isLargeFilter(store, database, key)) yield* [...readFrames(store, database, key)];
  else yield* recordFrames(store, database, key);
}

/** Returns false if the key was deleted or replaced. The last frame then makes the others expire. */
function* readFrames(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
): Generator<Uint8Array, boolean, void> {
  const entry = peekRecord(store, database, store.place(key));
  const written = stampOfRecord(store, entry);
  const head = {
    database,
    key,
    stamp: timeOf(written),
    node: nodeOf(written),
    flags: FRAME_FLAG.object,
  };
  const keyExpiry = BigInt(expiryOf(store, entry));
  const writer = new ByteWriter();
  let aux: number = AUX.whole;
  const frameOf = (elements: readonly ModuleElement[], expiry = keyExpiry) => {
    const frame = encodeWrite({ ...head, expiry, value: encodeElements(writer, elements) });
    frame[FRAME_AT.aux] = aux;
    aux = AUX.changed;
    return frame;
  };
  const reader = new FilterReader(store.databases[database]!, key);
  try {
    for (const blocks of reader.batches()) yield frameOf(blocks);
  } finally {
    reader.release();
  }
  const { header, isReplaced } = reader;
  // A tombstone would need a newer stamp, and a frame needs at least one element.
  if (isReplaced)
    yield frameOf([{ name: blockName(0, 0), value: new Uint8Array(WORD_BYTES) }], EXPIRED);
  else if (header !== undefined) yield frameOf([{ name: new Uint8Array(0), value: header }]);
  return !isReplaced;
}

/** Returns the value of a plain frame, as a view that the next use of `writer` overwrites. */
export function encodeElements(writer: ByteWriter, elements: readonly ModuleElement[]): Uint8Array {
  const head = new Uint8Array(ELEMENT_BYTES.head);
  head[0] = FILTER.kind;
  head[ELEMENTS_AT.isLarge] = 1;
  writer.clear().raw(head);
  for (const { name, value } of elements) {
    writer.u8(ELEMENT.set).u32(name.length).u32(value.length).raw(name).raw(value);
  }
  return writer.done();
}
