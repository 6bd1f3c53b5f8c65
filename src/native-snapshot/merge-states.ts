/**
 * Turns the plain record of a collection, from a standalone node or a strict database, into the
 * state frames of a ring (assembly/kernel/merge/state-format.ts). The result is what a single write
 * with the record's stamp would have produced, so every member derives the same state from it.
 */

import { FieldWriter } from "../base/fields.ts";
import { ELEMENT_BYTES, LIST_RUN_AT } from "../base/layouts/collections.ts";
import {
  LIST_PLACE,
  STATE_AT,
  STATE_ELEMENT_AT,
  STATE_ELEMENT_FLAG,
} from "../base/layouts/merge-states.ts";
import { u32At } from "../base/little-endian.ts";
import { concat } from "../codec/concat.ts";
import { decodeWrite, encodeWrite, FRAME_FLAG, type WriteFrame } from "../link/frame.ts";
import { moduleFormatOf } from "../rdb/module-values.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { KIND } from "../store/kernel/kernel-types.ts";
import { type Applied, applyFrame } from "../store/replication/apply.ts";
import { hasElements } from "../store/replication/element-frames.ts";
import { malformedState } from "../store/replication/object-state-error.ts";
import { type PlainElement, plainElements } from "./collection-elements.ts";
import { continuesValue } from "./marks.ts";

const FRAME_BYTES = 1024 * 1024;

/**
 * Throws RingletError MALFORMED_OBJECT unless the lengths in a state add up, and the elements of a
 * module type are valid. The kernel validates the rest when it applies the state.
 */
export function checkState(value: Uint8Array): void {
  const data = new DataView(value.buffer, value.byteOffset, value.length);
  const u32 = (at: number): number => {
    if (at + 4 > value.length) throw malformedState("it is cut off");
    return data.getUint32(at, true);
  };
  const module = moduleFormatOf(value[0]!);
  let at = STATE_AT.elements;
  for (let left = u32(STATE_AT.count); left > 0; left--) {
    const flags = value[at + STATE_ELEMENT_AT.flags]!;
    const isLive = value[at + STATE_ELEMENT_AT.isLive] === 1;
    const start = at + STATE_ELEMENT_AT.name;
    const nameEnd = start + u32(at + STATE_ELEMENT_AT.nameLength);
    const end = nameEnd + u32(at + STATE_ELEMENT_AT.valueLength);
    if (module !== undefined && isLive) {
      const element = { name: value.subarray(start, nameEnd), value: value.subarray(nameEnd, end) };
      if (!module.isValid(element)) throw malformedState("an element is invalid");
    }
    at = end + (flags & STATE_ELEMENT_FLAG.hasExpiry ? 8 : 0);
    if (flags & STATE_ELEMENT_FLAG.hasExtra) at += 4 + u32(at);
  }
  if (at !== value.length) throw malformedState("its length is wrong");
}

/**
 * Like applyFrame(), but a ring also accepts the plain record of a collection. `stored` receives the
 * frames that the store now holds or has superseded, in the form that other replicas can apply.
 */
export function applyRecord(
  store: EmbeddedStore,
  frame: Uint8Array,
  stored?: (frame: Uint8Array) => void,
): Applied {
  const isConverted = store.hasRingKernel && hasElements(frame);
  let result: Applied = "equal";
  for (const state of isConverted ? stateFramesOf(frame) : [frame]) {
    const outcome = applyFrame(store, state);
    if (outcome === "noMemory" || outcome === "refused") return outcome;
    stored?.(state);
    if (result !== "applied") result = outcome;
  }
  return result;
}

/** Yields the state frames of a plain record. Throws RingletError BAD_FRAME. */
function* stateFramesOf(frame: Uint8Array): Generator<Uint8Array, void, void> {
  const write = decodeWrite(frame);
  const kind = write.value[0]!;
  let elements: Uint8Array[] = [];
  let bytes = 0;
  let index = kind === KIND.list ? firstRank(frame, write) : 0;
  for (const element of plainElements(frame, write)) {
    if (bytes >= FRAME_BYTES) {
      yield stateFrame(write, kind, elements);
      [elements, bytes] = [[], 0];
    }
    const named =
      kind === KIND.list
        ? { ...element, name: place(write, index++), value: element.name }
        : element;
    elements.push(encodeElement(write, named));
    bytes += elements.at(-1)!.length;
  }
  yield stateFrame(write, kind, elements);
}

/** Returns the rank of a list's first element in a frame. The parts of a list are numbered from 2^63. */
function firstRank(frame: Uint8Array, { value }: WriteFrame): number {
  return continuesValue(frame) ? u32At(value, ELEMENT_BYTES.head + LIST_RUN_AT.from) : 0;
}

/** Returns the place of a list element that RPUSH added (assembly/kernel/types/list-places.ts). */
function place({ stamp, node }: WriteFrame, index: number): Uint8Array {
  const bytes = new Uint8Array(LIST_PLACE.partBytes);
  const data = new DataView(bytes.buffer);
  data.setBigUint64(0, stamp | (1n << 63n));
  data.setUint16(LIST_PLACE.nodeAt, node);
  data.setUint32(LIST_PLACE.counterAt, index);
  return bytes;
}

function encodeElement({ stamp, node }: WriteFrame, { name, value, expiry }: PlainElement) {
  const bytes = new Uint8Array(
    STATE_ELEMENT_AT.name + name.length + value.length + (expiry === 0 ? 0 : 8),
  );
  const data = new DataView(bytes.buffer);
  data.setBigUint64(0, stamp, true);
  data.setUint16(STATE_ELEMENT_AT.node, node, true);
  bytes[STATE_ELEMENT_AT.isLive] = 1;
  bytes[STATE_ELEMENT_AT.flags] = expiry === 0 ? 0 : STATE_ELEMENT_FLAG.hasExpiry;
  data.setUint32(STATE_ELEMENT_AT.nameLength, name.length, true);
  data.setUint32(STATE_ELEMENT_AT.valueLength, value.length, true);
  bytes.set(name, STATE_ELEMENT_AT.name);
  bytes.set(value, STATE_ELEMENT_AT.name + name.length);
  if (expiry !== 0) data.setBigUint64(bytes.length - 8, BigInt(expiry), true);
  return bytes;
}

/** The floor is the record's own stamp, so that the record replaces everything older. */
function stateFrame(write: WriteFrame, kind: number, elements: readonly Uint8Array[]): Uint8Array {
  const { stamp, node } = write;
  const expires = write.expiry !== 0n;
  const header = new FieldWriter()
    .u16(kind)
    .u16(node)
    .u16(expires ? node : 0)
    .u16(0)
    .u64(stamp)
    .u64(expires ? stamp : 0n)
    .u32(elements.length)
    .done();
  // An expiry must be later than its stamp, which may be ahead of the clock.
  const earliest = (stamp >> 16n) + 1n;
  const expiry = expires && write.expiry < earliest ? earliest : write.expiry;
  const value = concat([header, ...elements]);
  return encodeWrite({ ...write, flags: FRAME_FLAG.object, expiry, value });
}
