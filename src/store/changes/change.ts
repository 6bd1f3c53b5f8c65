/** What a frame of the feed says to those who follow changes. */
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

/** Key and value are views of the frame. */
export type TableChange =
  /** `value`: undefined where it is no string, or too long to be told. */
  | { readonly kind: "set"; readonly key: Uint8Array; readonly value: Uint8Array | undefined }
  | { readonly kind: "deleted" | "expired"; readonly key: Uint8Array }
  /** The whole database. */
  | { readonly kind: "flushed" };

/** Stands in a log where changes are missing. */
export const GAP: Uint8Array = newFrame(FRAME_BYTES.header, 0);

export const isGap = (frame: Uint8Array): boolean => frame.length === GAP.length;

/** Whether a frame says something to those who read keys. */
export function isChange(frame: Uint8Array): boolean {
  const { type, aux } = frameHead(frame);
  return type === FRAME.floor || (type === FRAME.write && aux !== AUX_FORGOTTEN);
}

/** Whether a key that a frame says to be deleted was evicted. */
export const isEviction = (frame: Uint8Array): boolean => frameHead(frame).aux === AUX_EVICTED;

/** Reads a frame for which isChange() is true. */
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
