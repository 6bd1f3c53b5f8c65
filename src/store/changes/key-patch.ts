/**
 * A patch has the changed elements of a large collection, and the expiry of its key. It has the
 * layout of an image (key-image.ts) with the form 2, and is valid only for the state before it.
 */
import { concat } from "../../codec/concat.ts";
import { ELEMENT_BYTES } from "../replication/element-frames.ts";
import { readChangedElements } from "./change.ts";
import { FORM, HEAD_BYTES, newImage } from "./key-image.ts";

/** The size of a patch without any element. */
const EMPTY_BYTES = HEAD_BYTES + ELEMENT_BYTES.head;

/** Returns the patch for a frame of the change feed, or undefined if the key must be sent whole. */
export function patchOfFrame(frame: Uint8Array): Uint8Array | undefined {
  const changed = readChangedElements(frame);
  return changed && newImage(FORM.patch, changed.expiry, [changed.elements]);
}

/** Returns one patch with the effect of several consecutive patches. */
export function joinPatches(patches: readonly Uint8Array[]): Uint8Array {
  const last = patches.at(-1)!;
  if (patches.length === 1) return last;
  const elements = patches.map((patch) => patch.subarray(EMPTY_BYTES));
  return concat([last.subarray(0, EMPTY_BYTES), ...elements]);
}
