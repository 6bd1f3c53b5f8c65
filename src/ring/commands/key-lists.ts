// Lists of keys with their versions, which looks and claims send between members. An entry has the
// layout of a READ frame, with the key's version in place of the stamp.

import { concat } from "../../codec/concat.ts";
import { encodeRead, frameHead, frameKey, frameLength } from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { PlacedKey } from "./own-copy.ts";
import { runKernelOf } from "./run-kernel.ts";

/** Returns a list of keys without versions. */
export function keyListOf(keys: readonly PlacedKey[]): Uint8Array {
  return concat(
    keys.map(({ database, key }) => encodeRead({ database, flags: 0, stamp: 0n, node: 0, key })),
  );
}

/** Returns the entry at an offset, which is itself a list. */
export const entryAt = (list: Uint8Array, offset: number): Uint8Array =>
  list.subarray(offset, offset + frameLength(list, offset));

/** Returns the key of the entry at an offset. Throws RingletError BAD_FRAME. */
export function keyAt(list: Uint8Array, offset: number): PlacedKey {
  const entry = entryAt(list, offset);
  return { key: frameKey(entry), database: frameHead(entry).database };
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
