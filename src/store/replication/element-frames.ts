/**
 * Collections of the kernel as frames: see assembly/kernel/disk/elements.ts, which draws them.
 * Hashes travel to other nodes, and came to disks in earlier releases, as states
 * (objects/hash-state.ts).
 */

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { encodeWrite, FRAME_FLAG, type WriteFrame } from "../../link/frame.ts";
import { Elements } from "../elements.ts";
import { KIND, TAKEN } from "../kernel/kernel-types.ts";
import { expiryOf, peekRecord, stampOfRecord } from "../records.ts";
import type { Key, Table } from "../table.ts";
import type { HashState } from "./hash-state.ts";
import { isNewer, nodeOf, timeOf } from "./stamp.ts";

/** In `aux` of a WRITE: its value is all elements of a collection, or those that have changed. */
export const AUX_ELEMENTS = { whole: 5, changed: 6 } as const;

/**
 * What an element in a frame begins with: one that is there, one that is gone, a run of a list's, a
 * field that expires.
 */
export const ELEMENT = { set: 1, gone: 2, run: 3, expiring: 4 } as const;

/**
 * How long the parts of a collection in a frame are: its head, and what stands ahead of an
 * element's text.
 */
export const ELEMENT_BYTES = { head: 4, set: 9, run: 21, expiry: 8 } as const;

const AUX_OFFSET = 6;
/** Stands for the flags of an encoding that the kernel finds out itself. */
const UNKNOWN_ENCODING = 0x7f;

/** Whether a WRITE has elements. */
export const hasElements = (frame: Uint8Array): boolean => frame[AUX_OFFSET]! >= AUX_ELEMENTS.whole;

/** Has the kernel take in a WRITE with elements: what became of it, as applyFrame() says. */
export function applyElements(
  store: Table,
  frame: Uint8Array,
): "applied" | "equal" | "stale" | "noMemory" {
  const { pointer } = store.place(frame);
  switch (store.types.collectionTake(pointer)) {
    case TAKEN.done:
      return "applied";
    case TAKEN.equal:
      return "equal";
    case TAKEN.stale:
      return "stale";
    case TAKEN.noMemory:
      return "noMemory";
    default:
      throw new Error("a collection is malformed; nothing more of it was applied");
  }
}

/**
 * What a state says of a hash, for a node that is alone; undefined: there is nothing in it, or it
 * has expired.
 */
export function hashFrame(
  store: Table,
  write: WriteFrame,
  state: HashState,
): Uint8Array | undefined {
  const hasExpired = state.expiry !== 0 && state.expiry <= store.now;
  const fields = state.fields
    .filter(({ stamp }) => !isNewer(state.deleted, stamp))
    .filter(({ stamp, value }) => value !== undefined && !(hasExpired && stamp.ms < state.expiry))
    .map(({ field, value }) => [field, value] as const);
  if (fields.length === 0) return undefined;
  const expiry = BigInt(hasExpired ? 0 : state.expiry);
  const stamp = timeOf(state.newest);
  const node = nodeOf(state.newest);
  return elementsFrame({ ...write, stamp, node, expiry }, fields, AUX_ELEMENTS.whole);
}

/** What a state says has changed in a hash. */
export function changedHashFrame(write: WriteFrame, { fields }: HashState): Uint8Array {
  const changed = fields.map(({ field, value }) => [field, value] as const);
  return elementsFrame(write, changed, AUX_ELEMENTS.changed);
}

function elementsFrame(
  write: WriteFrame,
  fields: readonly (readonly [string, Uint8Array | undefined])[],
  aux: number,
): Uint8Array {
  const length = fields.reduce(
    (sum, [field, value]) => sum + field.length + (value === undefined ? 5 : 9 + value.length),
    4,
  );
  const value = new Uint8Array(length);
  const data = new DataView(value.buffer);
  value[0] = KIND.hash;
  value[1] = UNKNOWN_ENCODING;
  let at = 4;
  for (const [field, content] of fields) {
    value[at] = content === undefined ? ELEMENT.gone : ELEMENT.set;
    data.setUint32(at + 1, field.length, true);
    if (content !== undefined) data.setUint32(at + 5, content.length, true);
    at += content === undefined ? 5 : 9;
    value.set(fromLatin1(field), at);
    at += field.length;
    if (content === undefined) continue;
    value.set(content, at);
    at += content.length;
  }
  const frame = encodeWrite({ ...write, flags: FRAME_FLAG.object, value });
  frame[AUX_OFFSET] = aux;
  return frame;
}

/**
 * The state that a replica would have of the hash at a key; undefined where something else is
 * there, or nothing.
 */
export function hashStateAt(store: Table, database: number, key: Key): HashState | undefined {
  const elements = new Elements(store, database, key);
  if (elements.kind !== KIND.hash) return undefined;
  const entry = peekRecord(store, database, key);
  const stamp = stampOfRecord(store, entry);
  const expiry = expiryOf(store, entry);
  return {
    newest: stamp,
    deleted: stamp,
    // Nothing may expire before the write that it is part of, whose stamp may be ahead of the
    // clock.
    expiry: expiry === 0 ? 0 : Math.max(expiry, stamp.ms + 1),
    expiryStamp: stamp,
    fields: elements
      .read(0, elements.size)
      .map(({ name, value }) => ({ field: latin1(name), stamp, value })),
  };
}
