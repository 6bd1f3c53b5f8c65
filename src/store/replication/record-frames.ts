// Encodes everything that a table holds for one key, for other replicas, disks and snapshots.

import { encodeWrite, FRAME_FLAG, type WriteFrame } from "../../link/frame.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { RECORD } from "../kernel/kernel.ts";
import { bodyAt, expiryOf, flagsOf, isTagged, peekRecord, stampOfRecord } from "../records.ts";
import type { Entry } from "../table.ts";
import { hashStateAt } from "./element-frames.ts";
import { encodeHashState, splitState } from "./hash-state.ts";
import { nodeOf, timeOf } from "./stamp.ts";
import { stateFrames } from "./state-frames.ts";

/** The version of a key's record, for comparison with another replica. */
export interface HeldRecord {
  readonly stamp: bigint;
  readonly node: number;
  /** For a record with a merge state, 64 bits that differ if the states do. Otherwise 0. */
  readonly digest: bigint;
}

/** Returns the stamp of a key's record, which may be a tombstone. Undefined if there is none. */
export function recordStamp(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
): HeldRecord | undefined {
  const placed = store.place(key);
  // This comes first, because it applies the key's expiry, which may move the record.
  const version = store.hasRingKernel
    ? store.kernel.keyVersion(database, placed.pointer, placed.length, 1)
    : 0n;
  const entry = peekRecord(store, database, placed);
  if (entry === 0) return undefined;
  const stamp = stampOfRecord(store, entry);
  const digest = store.databases[database]!.isMerged(entry) ? BigInt.asUintN(64, version) : 0n;
  return { stamp: timeOf(stamp), node: nodeOf(stamp), digest };
}

/**
 * Returns the WRITE frames of a key's record, which may be a tombstone. A collection above
 * `maxBytes` takes several frames, which can be applied in any order. Throws OutOfMemory.
 */
export function recordFrames(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
  maxBytes?: number,
): Uint8Array[] {
  const found = stringOrFrames(store, database, key, maxBytes);
  return Array.isArray(found) ? found : [encodeWrite(found)];
}

/**
 * Like recordFrames(), but leaves a plain string or a tombstone unencoded, so that the caller can
 * copy a long value to its destination. The value is a view of the kernel's memory.
 */
export function stringOrFrames(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
  maxBytes?: number,
): WriteFrame | Uint8Array[] {
  const states = stateFrames(store, database, key, { maxBytes });
  if (states !== undefined) return states;
  const entry = peekRecord(store, database, store.place(key));
  if (entry === 0) return [];
  const table = store.databases[database]!;
  const written = stampOfRecord(store, entry);
  const head = { database, key, stamp: timeOf(written), node: nodeOf(written) };
  if (!table.isObject(entry)) {
    const isTombstone = (flagsOf(store, entry) & RECORD.tombstone) !== 0;
    const tagged = isTagged(store, entry) ? FRAME_FLAG.tagged : 0;
    const flags = isTombstone ? FRAME_FLAG.tombstone : tagged;
    const expiry = BigInt(expiryOf(store, entry));
    return { ...head, flags, expiry, value: bodyAt(store, entry) };
  }
  if (!isPlainHash(store, database, entry)) return [elementFrame(store, entry)];
  // Every release can read a plain hash in this form, in every mode.
  const state = hashStateAt(store, database, store.place(key));
  return (state === undefined ? [] : splitState(state, maxBytes)).map((part) => {
    const [expiry, value] = [BigInt(part.expiry), encodeHashState(part)];
    return encodeWrite({ ...head, flags: FRAME_FLAG.object, expiry, value });
  });
}

/**
 * Like recordFrames(), for the disk of a standalone node. A collection stays in the kernel's format, and
 * a large one takes several frames. The table must not change between two frames.
 */
export function diskFrames(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
  sliceBytes: number,
): Iterable<Uint8Array> {
  const entry = peekRecord(store, database, store.place(key));
  const table = store.databases[database]!;
  if (entry === 0 || !table.isObject(entry)) return recordFrames(store, database, key);
  const share = Math.ceil(table.objectBytes(entry) / MAX_SLICES);
  return recordSlices(store, database, key, Math.max(sliceBytes, share));
}

/** The kernel walks from the first element to each slice, so a huge collection gets larger slices. */
const MAX_SLICES = 64;

function isPlainHash({ databases }: EmbeddedStore, database: number, entry: Entry): boolean {
  const table = databases[database]!;
  return table.isObject(entry) && table.type(entry) === "hash" && !table.hasExpiringFields(entry);
}

/** Encodes the live elements of a collection without their stamps. Throws OutOfMemory. */
export function elementFrame(store: EmbeddedStore, entry: Entry): Uint8Array {
  const { types } = store;
  const bytes = types.collectionFrameBytes(entry) >>> 0;
  return encoded(store, bytes, (area) => types.collectionFrame(area, bytes, entry));
}

/**
 * Yields the frames of a record of a standalone node for its disk. A collection takes one frame for
 * about every `sliceBytes`, and must not change in between. Throws OutOfMemory.
 */
export function* recordSlices(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
  sliceBytes: number,
): Generator<Uint8Array> {
  const find = () => peekRecord(store, database, store.place(key));
  if (find() === 0 || !store.databases[database]!.isObject(find())) {
    yield* recordFrames(store, database, key);
  } else yield* collectionSlices(store, find, sliceBytes);
}

/** Like recordSlices(), for the collection in the record whose current address `find` returns. */
export function* collectionSlices(
  store: EmbeddedStore,
  find: () => Entry,
  sliceBytes: number,
): Generator<Uint8Array> {
  const { types } = store;
  for (let leaf = 0; ;) {
    const bytes = types.collectionSliceBytes(find(), leaf, sliceBytes) >>> 0;
    if (bytes === 0) return;
    yield encoded(store, bytes, (area) => {
      leaf = types.collectionSlice(area, bytes, find(), leaf) >>> 0;
    });
  }
}

/** Returns a copy of the `bytes` bytes that `encode` writes to a temporary area of the kernel. */
function encoded(store: EmbeddedStore, bytes: number, encode: (area: number) => void): Uint8Array {
  const { kernel, memory } = store;
  const pages = Math.ceil(bytes / PAGE_BYTES);
  const area = kernel.takePages(pages, 1) >>> 0;
  if (area === 0) throw store.outOfMemory();
  encode(area);
  const frame = memory.bytes.slice(area, area + bytes);
  kernel.freePages(area, pages);
  return frame;
}

const PAGE_BYTES = 65536;
