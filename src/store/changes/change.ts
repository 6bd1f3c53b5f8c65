/** Decodes the frames of the change feed into the events of a change stream. */
import {
  decodeWrite,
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

/** Returns true if a frame reports a change that clients can see. */
export function isChange(frame: Uint8Array): boolean {
  const { type, aux } = frameHead(frame);
  return type === FRAME.floor || (type === FRAME.write && aux !== AUX_FORGOTTEN);
}

/** Returns true if the key of a "deleted" frame was evicted. */
export const isEviction = (frame: Uint8Array): boolean => frameHead(frame).aux === AUX_EVICTED;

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
