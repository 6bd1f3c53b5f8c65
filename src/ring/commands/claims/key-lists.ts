// Lists of keys with their versions, which looks and claims send between members. An entry has the
// layout of a READ frame, with the key's version in place of the stamp.

import { GrowingBytes } from "../../../base/growing-bytes.ts";
import { latin1 } from "../../../base/latin1.ts";
import { FRAME_AT } from "../../../base/layouts/frames.ts";
import { u32At } from "../../../base/little-endian.ts";
import { FRAME, FRAME_BYTES, frameHead, frameKey, frameLength } from "../../../link/frame.ts";
import type { EmbeddedStore } from "../../../store/embedded-store.ts";
import { runKernelOf } from "../batches/run-kernel.ts";
import type { PlacedKey } from "../requests/own-copy.ts";

/** The largest ratio between the size of a key list and the size of its runs. */
export const KEY_LIST_FACTOR = 5;

/** Returns the keys of the requests between two addresses, as strings. Throws OutOfMemory. */
export function keysOfRun(store: EmbeddedStore, start: number, end: number): string[] {
  const list = store.reserveScratch((end - start) * KEY_LIST_FACTOR);
  const listEnd = runKernelOf(store).listRunKeys(0, start, end, list, list, true) >>> 0;
  const { bytes } = store.memory;
  const keys: string[] = [];
  for (let at = list; at < listEnd; at += frameLength(bytes, at)) {
    keys.push(latin1(bytes, at + FRAME_BYTES.key, frameLength(bytes, at) - FRAME_BYTES.key));
  }
  return keys;
}

/** Returns a list of keys without versions. */
export function keyListOf(keys: readonly PlacedKey[]): Uint8Array {
  const list = new GrowingBytes();
  for (const { database, key } of keys) appendKey(list, database, key);
  return list.taken;
}

/** Appends an entry without a version to a list whose unused bytes are zero. */
export function appendKey(list: GrowingBytes, database: number, key: Uint8Array): void {
  const length = FRAME_BYTES.key + key.length;
  const at = list.take(length);
  list.view.setUint32(at, length, true);
  list.bytes[at + FRAME_AT.type] = FRAME.read;
  list.bytes[at + FRAME_AT.flags] = database;
  list.view.setUint32(at + FRAME_AT.keyLength, key.length, true);
  list.bytes.set(key, at + FRAME_BYTES.key);
}

/** Returns the entry at an offset, which is itself a list. */
export const entryAt = (list: Uint8Array, offset: number): Uint8Array =>
  list.subarray(offset, offset + u32At(list, offset));

/** Returns the key of the entry at an offset. Throws RingletError BAD_FRAME. */
export function keyAt(list: Uint8Array, offset: number): PlacedKey {
  const entry = entryAt(list, offset);
  return { key: frameKey(entry), database: frameHead(entry).database };
}

/** Yields the keys in a list or in WRITE frames. */
export function* keysIn(frames: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at < frames.length; at += frameLength(frames, at)) {
    yield frameKey(entryAt(frames, at));
  }
}

/** Returns a copy of a list with this node's current versions. */
export function withVersions(
  store: EmbeddedStore,
  list: Uint8Array,
  withRemoved: boolean,
): Uint8Array {
  const { pointer, length } = store.place(list);
  runKernelOf(store).fillVersions(pointer, length, withRemoved);
  return store.memory.bytes.slice(pointer, pointer + length);
}

/** Returns a digest of this node's versions of the keys in a list. */
export function digestOfVersions(store: EmbeddedStore, list: Uint8Array): bigint {
  const { pointer, length } = store.place(list);
  return BigInt.asUintN(64, runKernelOf(store).digestVersions(pointer, length));
}

/**
 * Returns the offsets of the entries whose versions differ from this node's. Returns undefined if
 * this node does not serve reads of all the keys.
 */
export function differingEntries(
  store: EmbeddedStore,
  list: Uint8Array,
  withRemoved: boolean,
): number[] | undefined {
  const { pointer, length } = store.place(list);
  const count = runKernelOf(store).compareVersions(pointer, length, withRemoved);
  return count < 0 ? undefined : wordsAt(store, pointer, count);
}

/** Returns the groups (placement/executors.ts) of the keys in a list or in WRITE frames. */
export function groupsOfKeys(store: EmbeddedStore, frames: Uint8Array): number[] {
  const { pointer, length } = store.place(frames);
  const groups = wordsAt(store, pointer, runKernelOf(store).findGroups(pointer, length));
  return groups.length > 1 ? [...new Set(groups)] : groups;
}

function wordsAt({ memory }: EmbeddedStore, pointer: number, count: number): number[] {
  const words: number[] = [];
  for (let i = 0; i < count; i++) words.push(memory.words[(pointer >>> 2) + i]!);
  return words;
}
