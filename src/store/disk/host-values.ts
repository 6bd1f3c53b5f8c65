/**
 * Completes the recorded changes with the long values that the kernel leaves to the host. The
 * current value of each such key is appended once, after the other frames. Also loads the hash
 * frames of earlier releases.
 */

import { latin1 } from "../../base/latin1.ts";
import { decodeWrite, encodeWriteHead, frameHead, type WriteFrame } from "../../link/frame.ts";
import type { EarlierChanges } from "../changes/feed.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { AUX_LEFT_OUT } from "../kernel/kernel-ring.ts";
import { isUnchangedSince } from "../records.ts";
import { applyElements, changedHashFrame } from "../replication/element-frames.ts";
import { decodeHashState } from "../replication/hash-state.ts";
import { recordFrames, stringOrFrames } from "../replication/record-frames.ts";
import { stampFrom } from "../replication/stamp.ts";

/** Appends the frames of the values that the kernel has left out. */
export function putValuesIn(store: EmbeddedStore): void {
  const { kernel, memory } = store;
  const start = kernel.changesFrames() >>> 0;
  const first = start + kernel.changesLeftOut();
  const frames = memory.bytes.slice(first, start + (kernel.changesGather() >>> 0));
  for (const { database, key } of leftOutKeys(frames)) {
    const found = stringOrFrames(store, database, key);
    if (Array.isArray(found)) for (const frame of found) store.changes.put(frame);
    else store.changes.put(encodeWriteHead(found), found.value);
  }
  kernel.changesFilled();
}

/**
 * Copies the changes before a suspended script, with the values that the kernel has left out. Returns
 * undefined if a change is lost, or if the script may have changed such a value. Throws OutOfMemory.
 */
export function earlierFrames(
  store: EmbeddedStore,
  { bytes, isComplete, stamp }: EarlierChanges,
): Uint8Array[] | undefined {
  if (!isComplete) return undefined;
  const start = store.kernel.changesFrames() >>> 0;
  const frames = store.memory.bytes.slice(start, start + bytes);
  if (stamp === undefined) return [frames];
  const keys = [...leftOutKeys(frames)];
  if (!keys.every(({ database, key }) => isUnchangedSince(store, database, key, stamp))) {
    return undefined;
  }
  return [frames, ...keys.flatMap(({ database, key }) => recordFrames(store, database, key))];
}

/** Yields each key once. */
function* leftOutKeys(frames: Uint8Array): Generator<{ database: number; key: Uint8Array }> {
  const told = new Set<string>();
  for (let at = 0; at < frames.length;) {
    const { length, aux, database } = frameHead(frames, at);
    if (aux === AUX_LEFT_OUT) {
      const { key } = decodeWrite(frames.subarray(at, at + length));
      const name = `${database}:${latin1(key)}`;
      if (!told.has(name)) yield { database, key };
      told.add(name);
    }
    at += length;
  }
}

/**
 * Applies the changed fields of a hash, as earlier releases stored them for standalone nodes.
 * Throws OutOfMemory.
 */
export function takeChangedHash(store: EmbeddedStore, write: WriteFrame): void {
  if (store.hasRingKernel) return;
  const { value, stamp, node, expiry } = write;
  const state = decodeHashState(value, stampFrom(stamp, node), Number(expiry));
  if (applyElements(store, changedHashFrame(write, state)) === "noMemory") {
    throw store.outOfMemory();
  }
}
