// Recognizes the streams without marks in which the slices of a hash are from different moments.

import type { Runtime } from "../../base/runtime.ts";
import type { WriteFrame } from "../../link/frame.ts";
import { isSameKey, sliceOf } from "../collection-slices.ts";
import { beginningOf, type StreamBytes } from "../snapshot.ts";
import { asBadRecord, hasMarks, readFrames } from "../snapshot-body.ts";
import { nextTurn } from "../turns.ts";

/**
 * Returns true if a hash was modified while it was being exported, so that its parts have different
 * timestamps. This detects rings of format 1, whose streams have the same header as a standalone node's.
 */
export async function hasChangingHash(
  stream: StreamBytes,
  runtime: Pick<Runtime, "after">,
): Promise<boolean> {
  if (hasMarks(await beginningOf(stream))) return false;
  let last: WriteFrame | undefined;
  for await (const frames of readFrames(stream)) {
    try {
      for (const frame of frames) {
        const slice = sliceOf(frame);
        if (slice === undefined) continue;
        const isSameStamp = slice.stamp === last?.stamp && slice.node === last.node;
        if (!isSameStamp && isSameKey(last, slice)) return true;
        last = slice;
      }
    } catch (error) {
      throw asBadRecord(error);
    }
    await nextTurn(runtime);
  }
  return false;
}
