// Converts a stream of a current file for an import into release 0.7.0.

import { ELEMENT_BYTES } from "../../base/layouts/collections.ts";
import { FILTER } from "../../base/layouts/filters.ts";
import { setU32 } from "../../base/little-endian.ts";
import { sameBytes } from "../../base/same-bytes.ts";
import { concat, joined } from "../../codec/concat.ts";
import { decodeWrite } from "../../link/frame.ts";
import { continuesValue } from "../marks.ts";
import { beginningOf, measured, type StreamBytes } from "../snapshot.ts";
import {
  BODY_HEAD,
  HIGH_DATABASES_HEAD,
  hasMarks,
  hasMergeStates,
  MERGE_STATES_HEAD,
  readFrames,
} from "../snapshot-body.ts";

/**
 * Returns a stream that release 0.7.0 can read: records without marks, and each plain collection
 * except a Bloom filter in one frame. The marks of commands are annotations, which it skips.
 */
export async function withoutMarks(stream: StreamBytes): Promise<StreamBytes> {
  const beginning = await beginningOf(stream);
  // That release must refuse higher databases, which it cannot tell from lower ones.
  if (!hasMarks(beginning) || sameBytes(beginning, HIGH_DATABASES_HEAD)) return stream;
  const head = (await hasMergeStates(stream)) ? MERGE_STATES_HEAD : BODY_HEAD;
  return measured(async function* () {
    yield head.slice();
    /** The last frame, and the elements that belong at its end. */
    let open: Uint8Array[] = [];
    for await (const frames of readFrames(stream)) {
      const complete: Uint8Array[] = [];
      for (const frame of frames) {
        const value = continuesValue(frame) ? decodeWrite(frame).value : undefined;
        if (value !== undefined && value[0] !== FILTER.kind) {
          open.push(value.subarray(ELEMENT_BYTES.head));
          continue;
        }
        if (open.length > 0) complete.push(frameOf(open));
        open = [frame];
      }
      yield joined(complete);
    }
    if (open.length > 0) yield frameOf(open);
  });
}

function frameOf(pieces: readonly Uint8Array[]): Uint8Array {
  if (pieces.length === 1) return pieces[0]!;
  const frame = concat(pieces);
  setU32(frame, 0, frame.length);
  return frame;
}
