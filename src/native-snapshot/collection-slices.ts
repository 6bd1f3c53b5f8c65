// Recognizes the slices in which a ring sends a large collection. A receiver without merge states
// must combine all slices of a key, because each plain record replaces the previous one.

import { FRAME_AT } from "../base/layouts/frames.ts";
import { COUNTER_STATE } from "../base/layouts/merge-states.ts";
import { sameBytes } from "../base/same-bytes.ts";
import { decodeWrite, FRAME, FRAME_FLAG, frameHead, type WriteFrame } from "../link/frame.ts";
import { hasElements } from "../store/replication/element-frames.ts";

export type KeyInDatabase = Pick<WriteFrame, "database" | "key">;

export const isSameKey = (one?: KeyInDatabase, other?: KeyInDatabase): boolean =>
  one !== undefined && one.database === other?.database && sameBytes(one.key, other.key);

/** Decodes a frame unless it is a floor. Throws RingletError BAD_FRAME. */
export const writeOf = (frame?: Uint8Array): WriteFrame | undefined =>
  frame?.[FRAME_AT.type] === FRAME.write ? decodeWrite(frame) : undefined;

/** Returns true if a frame has the merge state of a collection or of a counter. */
export function isMergeState(frame: Uint8Array): boolean {
  const { type, flags } = frameHead(frame);
  return type === FRAME.write && (flags & FRAME_FLAG.object) !== 0 && !hasElements(frame);
}

/** Decodes a frame if it has all or a part of a collection's merge state. Throws like writeOf(). */
export function sliceOf(frame: Uint8Array): WriteFrame | undefined {
  const write = isMergeState(frame) ? decodeWrite(frame) : undefined;
  return write?.value[0] === COUNTER_STATE.kind ? undefined : write;
}
