// Reads a collection of a ring in slices, with a cursor that stays valid while the collection is
// written. See assembly/kernel/merge/scan.ts.

import { decodeWrite } from "../../link/frame.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { LATEST_STAMP } from "../kernel/kernel-ring.ts";
import { takeEncoded } from "./state-frames.ts";

/** The size above which a slice is split into several frames. */
const FRAME_BYTES = 1024 * 1024;

export const FIRST_SLICE: Uint8Array = new Uint8Array(0);

export interface ScanOptions {
  /** The approximate size at which a slice ends. */
  readonly maxBytes: number;
  /** The oldest and the newest stamp of the elements. */
  readonly since?: bigint;
  readonly until?: bigint;
  /** Tombstones up to this stamp are left out. */
  readonly horizon?: bigint;
  /** The words of the wanted elements, ascending and not empty. By default, all are wanted. */
  readonly words?: BigUint64Array | undefined;
  /** Returns a 64-bit word for each element instead of frames. */
  readonly asWords?: boolean;
}

export interface Slice {
  /** State frames, of which there is at least one, or words. */
  readonly bytes: Uint8Array;
  /** The cursor of the next slice. Undefined at the end. */
  readonly next: Uint8Array | undefined;
}

/** Returns a slice of a key's merge state, or undefined if it has none. Throws OutOfMemory. */
export function scanState(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
  cursor: Uint8Array,
  { maxBytes, since = 0n, until = LATEST_STAMP, horizon = 0n, words, asWords = false }: ScanOptions,
): Slice | undefined {
  const { kernel, memory } = store;
  const wordBytes = words?.byteLength ?? 0;
  const wordsAt = store.reserveScratch(wordBytes + cursor.length + key.length);
  const cursorAt = wordsAt + wordBytes;
  const keyAt = cursorAt + cursor.length;
  if (words !== undefined) {
    memory.bytes.set(new Uint8Array(words.buffer, words.byteOffset, wordBytes), wordsAt);
  }
  memory.bytes.set(cursor, cursorAt);
  memory.bytes.set(key, keyAt);
  const count = kernel.encodeState(database, keyAt, key.length, FRAME_BYTES);
  if (count < 0) return undefined;
  kernel.scanSelect(since, until, horizon, wordsAt, words?.length ?? 0);
  const nextLength =
    count === 0 ? 0 : kernel.scanState(cursorAt, cursor.length, maxBytes, Number(asWords));
  const encoded = takeChecked(store);
  const end = asWords && count === 0 ? 0 : encoded.length - nextLength;
  return {
    bytes: encoded.subarray(0, end),
    next: nextLength === 0 ? undefined : encoded.slice(end),
  };
}

/**
 * Returns state frames with the tombstones of a key's elements from a cursor on, and the next cursor.
 * The first and the last cursor are 0. Returns undefined if there are none. Throws OutOfMemory.
 */
export function scanTombstones(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
  cursor: bigint,
  maxBytes: number,
): { readonly bytes: Uint8Array; readonly next: bigint } | undefined {
  const { kernel } = store;
  const count = kernel.encodeState(database, store.place(key).pointer, key.length, FRAME_BYTES);
  const emptyLength = kernel.encodedLength();
  const next = count > 0 ? kernel.scanRemoved(cursor, maxBytes) : 0n;
  const bytes = takeChecked(store);
  return bytes.length > emptyLength || next !== 0n ? { bytes, next } : undefined;
}

/**
 * Returns a state frame with the tombstones up to `horizon` whose elements are live in a state frame
 * that has just been applied. Returns undefined if there are none. Throws OutOfMemory.
 */
export function buriedFrames(
  store: EmbeddedStore,
  applied: Uint8Array,
  horizon: bigint,
): Uint8Array | undefined {
  const { kernel, memory } = store;
  const { database, key, value } = decodeWrite(applied);
  const keyAt = store.reserveScratch(key.length + value.length);
  memory.bytes.set(key, keyAt);
  memory.bytes.set(value, keyAt + key.length);
  const count = kernel.encodeState(database, keyAt, key.length, FRAME_BYTES);
  const emptyLength = kernel.encodedLength();
  if (count > 0) kernel.encodeBuried(keyAt + key.length, value.length, horizon);
  const frames = takeChecked(store);
  return frames.length > emptyLength ? frames : undefined;
}

function takeChecked(store: EmbeddedStore): Uint8Array {
  const hasFailed = store.kernel.encodingFailed() !== 0;
  const encoded = takeEncoded(store);
  if (hasFailed) throw store.outOfMemory();
  return encoded;
}
