/** Decodes the frames of the change feed into the events of a change stream. */
import { latin1 } from "../../base/latin1.ts";
import { setU32, u32At } from "../../base/little-endian.ts";
import {
  decodeWrite,
  encodeWrite,
  FRAME,
  FRAME_BYTES,
  FRAME_FLAG,
  frameHead,
  newFrame,
} from "../../link/frame.ts";
import { TAG_BYTES } from "../kernel/kernel.ts";
import { AUX_EVICTED, AUX_FORGOTTEN } from "../kernel/kernel-disk.ts";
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
  return type === FRAME.floor || (type === FRAME.write && aux !== AUX_FORGOTTEN);
}

/** Returns true if the key of a "deleted" frame was evicted. */
export const isEviction = (frame: Uint8Array): boolean => frameHead(frame).aux === AUX_EVICTED;

/** The offsets of the aux field, the 48-bit expiry and the key length in a WRITE frame. */
const WRITE = { auxAt: 6, expiryAt: 18, keyLengthAt: 24 } as const;

/** Returns true if the WRITE frame at offset `at` reports an expiry or an eviction. */
export function isAutomatic(frames: Uint8Array, at: number): boolean {
  const { flags, aux } = frameHead(frames, at);
  if ((flags & FRAME_FLAG.tombstone) === 0) return false;
  const expiryAt = at + WRITE.expiryAt;
  return aux === AUX_EVICTED || u32At(frames, expiryAt) !== 0 || u32At(frames, expiryAt + 2) !== 0;
}

/** Returns the key of the WRITE frame at offset `at`, with one character per byte. */
export const keyTextOf = (frames: Uint8Array, at: number): string =>
  latin1(frames, at + FRAME_BYTES.key, u32At(frames, at + WRITE.keyLengthAt));

/** Longer values are not included in events. */
const MAX_VALUE_BYTES = 64 * 1024;
/** The state frame of a counter has this kind, and one element whose value is the visible string. */
const COUNTER = { kind: 6, valueLengthAt: 44, valueAt: 48 } as const;

/**
 * Reduces a ring's state frame to what followers need, so that elements take no space in the change
 * log. A counter becomes a plain string. Returns other frames unchanged. `now` is in ms since the
 * epoch.
 */
export function withoutState(frame: Uint8Array, now: number): Uint8Array {
  const { type, flags } = frameHead(frame);
  if (type !== FRAME.write || (flags & FRAME_FLAG.object) === 0) return frame;
  const valueAt = FRAME_BYTES.key + u32At(frame, WRITE.keyLengthAt);
  if ((flags & FRAME_FLAG.tombstone) === 0 && frame[valueAt] !== COUNTER.kind) {
    const head = frame.slice(0, valueAt);
    setU32(head, 0, valueAt);
    return head.fill(0, WRITE.auxAt, FRAME_BYTES.header);
  }
  const write = decodeWrite(frame);
  const { value, stamp, expiry } = write;
  if ((flags & FRAME_FLAG.tombstone) !== 0) {
    // A collection keeps its expiry when it loses its last element, before or after that time.
    const hasExpired = expiry <= now && expiry >= stamp >> 16n;
    return encodeWrite({ ...write, value: NO_VALUE, expiry: hasExpired ? expiry : 0n });
  }
  const length = u32At(value, COUNTER.valueLengthAt);
  if (length > MAX_VALUE_BYTES) return encodeWrite({ ...write, value: NO_VALUE });
  const visible = value.subarray(COUNTER.valueAt, COUNTER.valueAt + length);
  return encodeWrite({ ...write, flags: 0, value: visible });
}

const NO_VALUE = new Uint8Array(0);

/** Decodes a frame for which isChange() is true. */
export function readChange(frame: Uint8Array): TableChange {
  const { type, aux } = frameHead(frame);
  if (type === FRAME.floor) return { kind: "flushed" };
  const { flags, key, value, expiry } = decodeWrite(frame);
  if ((flags & FRAME_FLAG.tombstone) !== 0)
    return { kind: expiry === 0n ? "deleted" : "expired", key };
  const isObject = (flags & FRAME_FLAG.object) !== 0;
  if (aux === AUX_LEFT_OUT || isObject) return { kind: "set", key, value: undefined };
  const isTagged = (flags & FRAME_FLAG.tagged) !== 0;
  return { kind: "set", key, value: isTagged ? value.subarray(0, -TAG_BYTES) : value };
}
