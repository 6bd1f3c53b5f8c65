// Encodes a large Bloom filter as several plain frames with one stamp, while clients change it.
//
// A receiver must never answer from a part of the blocks. The header is therefore in the last frame.
// Only the first frame creates the key, so the others are ignored if it is deleted or evicted in between.

import { ByteWriter } from "../../base/byte-writer.ts";
import { ELEMENT, ELEMENT_BYTES, ELEMENTS_AT } from "../../base/layouts/collections.ts";
import { FILTER } from "../../base/layouts/filters.ts";
import { AUX, FRAME_AT } from "../../base/layouts/frames.ts";
import { encodeWrite, FRAME, FRAME_FLAG } from "../../link/frame.ts";
import { isHeader } from "../bloom/elements.ts";
import { BATCH_BLOCKS, HeldFilter } from "../bloom/held-filter.ts";
import { Elements } from "../elements.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { expiryOf, peekRecord, stampOfRecord } from "../records.ts";
import type { ModuleElement } from "../types/value-type.ts";
import { recordFrames } from "./record-frames.ts";
import { nodeOf, timeOf } from "./stamp.ts";

/** Returns true if a frame of a snapshot adds to the filter of the previous frame. */
export const continuesFilter = (frame: Uint8Array): boolean =>
  frame[FRAME_AT.type] === FRAME.write && frame[FRAME_AT.aux] === AUX.changed;

export function isLargeFilter(store: EmbeddedStore, database: number, key: Uint8Array): boolean {
  // Opening a collection of another type could remove its expired fields.
  const entry = peekRecord(store, database, store.place(key));
  if (entry === 0 || store.databases[database]!.valueType(entry).kind !== FILTER.kind) return false;
  return new Elements(store, database, store.place(key)).size > BATCH_BLOCKS;
}

/** Yields the frames of a key, in several steps if it holds a large filter. Throws OutOfMemory. */
export function* filterFrames(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
): Generator<Uint8Array, void, void> {
  if (isLargeFilter(store, database, key) && (yield* heldFrames(store, database, key))) return;
  // The current value has the same stamp or a newer one, so it completes or replaces the earlier frames.
  if (isLargeFilter(store, database, key)) yield* [...heldFrames(store, database, key)];
  else yield* recordFrames(store, database, key);
}

/** Returns false if the kernel has had to free the held elements before all were read. */
function* heldFrames(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
): Generator<Uint8Array, boolean, void> {
  const entry = peekRecord(store, database, store.place(key));
  const written = stampOfRecord(store, entry);
  const expiry = BigInt(expiryOf(store, entry));
  const head = { database, key, stamp: timeOf(written), node: nodeOf(written), expiry };
  const writer = new ByteWriter();
  let aux: number = AUX.whole;
  const frameOf = (elements: readonly ModuleElement[]) => {
    const frame = encodeWrite({
      ...head,
      flags: FRAME_FLAG.object,
      value: encode(writer, elements),
    });
    frame[FRAME_AT.aux] = aux;
    aux = AUX.changed;
    return frame;
  };
  const filter = new HeldFilter(store, new Elements(store, database, store.place(key)));
  try {
    for (const elements of filter.batches()) {
      const blocks = elements.filter((element) => !isHeader(element));
      if (blocks.length > 0) yield frameOf(blocks);
      if (filter.isLost) return false;
    }
  } finally {
    filter.release();
  }
  if (filter.header !== undefined)
    yield frameOf([{ name: new Uint8Array(0), value: filter.header }]);
  return true;
}

function encode(writer: ByteWriter, elements: readonly ModuleElement[]): Uint8Array {
  const head = new Uint8Array(ELEMENT_BYTES.head);
  head[0] = FILTER.kind;
  head[ELEMENTS_AT.isLarge] = 1;
  writer.clear().raw(head);
  for (const { name, value } of elements) {
    writer.u8(ELEMENT.set).u32(name.length).u32(value.length).raw(name).raw(value);
  }
  return writer.done();
}
