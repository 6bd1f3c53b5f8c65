/** Decodes the frames of the change feed into the events of a change stream. */

import { latin1 } from "../../base/latin1.ts";
import { AUX, FRAME_AT } from "../../base/layouts/frames.ts";
import { COUNTER_STATE, COUNTER_STATE_AT } from "../../base/layouts/merge-states.ts";
import { TAG } from "../../base/layouts/records.ts";
import { setU32, u32At } from "../../base/little-endian.ts";
import {
  decodeWrite,
  FRAME,
  FRAME_BYTES,
  FRAME_FLAG,
  frameHead,
  newFrame,
  setFlagsAndDatabase,
} from "../../link/frame.ts";
import { AUX_LEFT_OUT } from "../kernel/kernel-ring.ts";

/** The key and the value are views of the frame. */
export type TableChange =
  /** `value` is undefined if the key is not a string, or if the string is too long to include. */
  | { readonly kind: "set"; readonly key: Uint8Array; readonly value: Uint8Array | undefined }
  | { readonly kind: "deleted" | "expired"; readonly key: Uint8Array }
  /** The whole database was flushed. */
  | { readonly kind: "flushed" };

/** A marker in the change log for a place where changes are missing. */
export const GAP: Uint8Array = newFrame(FRAME_BYTES.header, 0);

export const isGap = (frame: Uint8Array): boolean => frame.length === GAP.length;

/** Returns true if the frame at offset `at` reports a change that clients can see. */
export function isChange(frames: Uint8Array, at = 0): boolean {
  const { type, aux } = frameHead(frames, at);
  return type === FRAME.floor || (type === FRAME.write && aux !== AUX.forgotten);
}

/** Returns true if the key of a "deleted" frame was evicted. */
export const isEviction = (frame: Uint8Array): boolean => frameHead(frame).aux === AUX.evicted;

const u16At = (bytes: Uint8Array, at: number): number => bytes[at]! | (bytes[at + 1]! << 8);
const u48At = (bytes: Uint8Array, at: number): number =>
  u32At(bytes, at) + u16At(bytes, at + 4) * 2 ** 32;

/** Returns the time in the stamp of a change, in ms since the epoch. */
export const stampTimeOf = (frame: Uint8Array): number => u48At(frame, FRAME_AT.stampTime);

/** Returns the counter that orders the stamps of one millisecond. */
export const stampCounterOf = (frame: Uint8Array): number => u16At(frame, FRAME_AT.stamp);

/** Returns true if the WRITE frame at offset `at` reports an expiry or an eviction. */
export function isAutomatic(frames: Uint8Array, at: number): boolean {
  const { flags, aux } = frameHead(frames, at);
  if ((flags & FRAME_FLAG.tombstone) === 0) return false;
  return aux === AUX.evicted || u48At(frames, at + FRAME_AT.expiry) !== 0;
}

/** Returns the key of the WRITE frame at offset `at`, with one character per byte. */
export const keyTextOf = (frames: Uint8Array, at: number): string =>
  latin1(frames, at + FRAME_BYTES.key, u32At(frames, at + FRAME_AT.keyLength));

/** Longer values are not included in events. */
const MAX_VALUE_BYTES = 64 * 1024;

/**
 * Reduces a ring's state frame to what followers need, so that elements take no space in the change
 * log. A counter becomes a plain string. Returns other frames unchanged. `now` is in ms since the
 * epoch.
 */
export function withoutState(frame: Uint8Array, now: number): Uint8Array {
  const { type, flags, database } = frameHead(frame);
  if (type !== FRAME.write || (flags & FRAME_FLAG.object) === 0) return frame;
  const valueAt = FRAME_BYTES.key + u32At(frame, FRAME_AT.keyLength);
  const isCounter = frame[valueAt] === COUNTER_STATE.kind;
  const length = isCounter ? u32At(frame, valueAt + COUNTER_STATE_AT.valueLength) : 0;
  if ((flags & FRAME_FLAG.tombstone) !== 0) {
    // A collection keeps its expiry when it loses its last element, before or after that time. A
    // counter keeps its value only when it expires, and its stamp may be ahead of the clock.
    const expiry = u48At(frame, FRAME_AT.expiry);
    const hasExpired = expiry <= now && (length !== 0 || expiry >= stampTimeOf(frame));
    const head = shortened(frame, valueAt);
    return hasExpired ? head : head.fill(0, FRAME_AT.expiry, FRAME_AT.keyLength);
  }
  if (!isCounter || length > MAX_VALUE_BYTES) return shortened(frame, valueAt);
  const plain = shortened(frame, valueAt + length);
  setFlagsAndDatabase(plain, 0, 0, database);
  for (let i = 0; i < length; i++)
    plain[valueAt + i] = frame[valueAt + COUNTER_STATE_AT.value + i]!;
  return plain;
}

/** Returns the first `length` bytes of a frame as a frame of its own, without the aux field. */
function shortened(frame: Uint8Array, length: number): Uint8Array {
  const copy = frame.slice(0, length);
  setU32(copy, 0, length);
  copy[FRAME_AT.aux] = 0;
  return copy;
}

/** Returns the kind of a frame for which isChange() is true. */
export function kindOfChange(frame: Uint8Array): TableChange["kind"] {
  const { type, flags } = frameHead(frame);
  if (type === FRAME.floor) return "flushed";
  if ((flags & FRAME_FLAG.tombstone) === 0) return "set";
  return u48At(frame, FRAME_AT.expiry) === 0 ? "deleted" : "expired";
}

/** Decodes a frame for which isChange() is true. */
export function readChange(frame: Uint8Array): TableChange {
  const kind = kindOfChange(frame);
  if (kind === "flushed") return { kind };
  const { flags, key, value } = decodeWrite(frame);
  if (kind !== "set") return { kind, key };
  const isObject = (flags & FRAME_FLAG.object) !== 0;
  if (frameHead(frame).aux === AUX_LEFT_OUT || isObject) return { kind, key, value: undefined };
  const isTagged = (flags & FRAME_FLAG.tagged) !== 0;
  return { kind, key, value: isTagged ? value.subarray(0, -TAG.bytes) : value };
}

/**
 * Returns the changed elements of a large collection (assembly/kernel/disk/elements.ts), and the
 * stored expiry of its key. Returns undefined for any other change.
 */
export function readChangedElements(
  frame: Uint8Array,
): { readonly elements: Uint8Array; readonly expiry: number } | undefined {
  if (kindOfChange(frame) !== "set" || frameHead(frame).aux !== AUX.changed) return undefined;
  return { elements: decodeWrite(frame).value, expiry: u48At(frame, FRAME_AT.expiry) };
}
