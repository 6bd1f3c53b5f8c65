/**
 * The values that the kernel leaves to the host when it notes what has changed: host objects, and
 * long strings. Each is put in once, as it is now, behind the other frames; of a hash that has been
 * told before, what has changed in it.
 */

import { latin1 } from "../../base/latin1.ts";
import { decodeWrite, frameHead, type WriteFrame } from "../../link/frame.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { RECORD } from "../kernel/kernel.ts";
import { AUX_LEFT_OUT } from "../kernel/kernel-ring.ts";
import { HashObject } from "../objects/hash.ts";
import { decodeHashState } from "../objects/hash-state.ts";
import { peekRecord } from "../records.ts";
import { effectFrame, recordEffects } from "../replication/effect.ts";
import { applyElements, changedHashFrame } from "../replication/element-frames.ts";
import { stampFrom } from "../replication/stamp.ts";

/** Puts them in. */
export function putValuesIn(store: EmbeddedStore): void {
  const { kernel, memory } = store;
  const start = kernel.changesFrames() >>> 0;
  const first = start + kernel.changesLeftOut();
  const frames = memory.bytes.slice(first, start + (kernel.changesGather() >>> 0));
  const told = new Set<string>();
  for (let at = 0; at < frames.length; ) {
    const { length, aux, database } = frameHead(frames, at);
    if (aux === AUX_LEFT_OUT) {
      const { key } = decodeWrite(frames.subarray(at, at + length));
      const name = `${database}:${latin1(key)}`;
      if (!told.has(name)) {
        told.add(name);
        for (const frame of changedFrames(store, database, key)) store.changes.put(frame);
      }
    }
    at += length;
  }
  kernel.changesFilled();
}

function changedFrames(store: EmbeddedStore, database: number, key: Uint8Array): Uint8Array[] {
  const elements = objectAt(store, database, key)?.takeChanged();
  return recordEffects(store, database, key, { elements }).map((effect) => effectFrame(effect));
}

function objectAt(store: EmbeddedStore, database: number, key: Uint8Array): HashObject | undefined {
  const { memory, objects, types } = store;
  const entry = peekRecord(store, database, store.place(key));
  if (
    types !== undefined ||
    entry === 0 ||
    (memory.bytes[entry + RECORD.access]! & RECORD.object) === 0
  )
    return undefined;
  const object = objects.get(memory.words[(entry + RECORD.valueLength) >>> 2]!);
  return object instanceof HashObject ? object : undefined;
}

/**
 * Applies the changed fields of a hash, as earlier releases stored them for standalone nodes.
 * Throws OutOfMemory.
 */
export function takeChangedHash(store: EmbeddedStore, write: WriteFrame): void {
  if (store.types === undefined) return;
  const { value, stamp, node, expiry } = write;
  const state = decodeHashState(value, stampFrom(stamp, node), Number(expiry));
  if (applyElements(store, changedHashFrame(write, state)) === "noMemory") {
    throw store.outOfMemory();
  }
}
