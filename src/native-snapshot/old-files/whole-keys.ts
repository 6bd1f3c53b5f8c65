// Joins the streams of a snapshot file that divide a collection between them. Releases up to 0.6.0
// can end a stream inside a collection, and their rings can put strings between its slices.

import { sameBytes } from "../../base/same-bytes.ts";
import { isSameKey, type KeyInDatabase, sliceOf } from "../collection-slices.ts";
import { beginningOf, type StreamBytes } from "../snapshot.ts";
import { BODY_HEAD, hasMarks, isRecordsHead, readFrames } from "../snapshot-body.ts";

/** Returns the same records in streams that each have all slices of their keys. The streams must be valid. */
export async function withWholeKeys(streams: readonly StreamBytes[]): Promise<StreamBytes[]> {
  if (streams.length === 1) return [...streams];
  const groups: StreamBytes[][] = [];
  /** The last collection so far, and the index of its group. */
  let open: { readonly key: KeyInDatabase; readonly group: number } | undefined;
  let previousHead = BODY_HEAD;
  for (const stream of streams) {
    groups.push([stream]);
    const head = await beginningOf(stream);
    if (!sameBytes(head, previousHead)) open = undefined;
    previousHead = head;
    if (!isRecordsHead(head) || hasMarks(head)) continue;
    const { first, last } = await outerCollections(stream);
    if (open !== undefined && isSameKey(open.key, first)) {
      groups.push(groups.splice(open.group).flat());
    }
    if (last !== undefined) open = { key: last, group: groups.length - 1 };
  }
  return groups.map(joined);
}

async function outerCollections(stream: StreamBytes) {
  let first: KeyInDatabase | undefined;
  let last: KeyInDatabase | undefined;
  for await (const frames of readFrames(stream)) {
    for (const frame of frames) {
      last = sliceOf(frame) ?? last;
      first ??= last;
    }
  }
  return { first, last };
}

function joined(streams: readonly StreamBytes[]): StreamBytes {
  const headBytes = BODY_HEAD.length;
  return {
    size: streams.reduce((sum, { size }) => sum + size - headBytes, headBytes),
    async *pieces() {
      for (const stream of streams) {
        let skip = stream === streams[0] ? 0 : headBytes;
        for await (const piece of stream.pieces()) {
          if (piece.length > skip) yield piece.subarray(skip);
          skip = Math.max(0, skip - piece.length);
        }
      }
    },
  };
}
