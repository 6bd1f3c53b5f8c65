// Converts a stream of a current file to the form that the files of release 0.7.0 have.

import { ELEMENT_BYTES } from "../../../src/base/layouts/collections.ts";
import { FILTER } from "../../../src/base/layouts/filters.ts";
import { setU32 } from "../../../src/base/little-endian.ts";
import { concat, joined } from "../../../src/codec/concat.ts";
import { decodeWrite } from "../../../src/link/frame.ts";
import { continuesValue } from "../../../src/native-snapshot/marks.ts";
import { beginningOf, measured, type StreamBytes } from "../../../src/native-snapshot/snapshot.ts";
import {
  BODY_HEAD,
  hasMarks,
  hasMergeStates,
  MERGE_STATES_HEAD,
  readFrames,
} from "../../../src/native-snapshot/snapshot-body.ts";

/**
 * Returns the records without marks, and each plain collection
 * except a Bloom filter in one frame. A stream of commands is unchanged.
 */
export async function withoutMarks(stream: StreamBytes): Promise<StreamBytes> {
  const beginning = await beginningOf(stream);
  if (!hasMarks(beginning)) return stream;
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
