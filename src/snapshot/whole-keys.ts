// Joins the streams of a snapshot file that divide a collection between them. In the files of rings up
// to release 0.6.0, strings can follow the first slice of a collection, and a stream can end there.

import { isSameKey, type KeyInDatabase, sliceOf } from "./collection-slices.ts";
import type { StreamBytes } from "./snapshot.ts";
import { hasMergeStates, MERGE_STATES_HEAD, readFrames } from "./snapshot-body.ts";

/** Returns the same records in streams that each have all slices of their keys. The streams must be valid. */
export async function withWholeKeys(streams: readonly StreamBytes[]): Promise<StreamBytes[]> {
  if (streams.length === 1) return [...streams];
  const groups: StreamBytes[][] = [];
  /** The last collection so far, and the index of its group. */
  let open: { readonly key: KeyInDatabase; readonly group: number } | undefined;
  for (const stream of streams) {
    groups.push([stream]);
    if (!(await hasMergeStates(stream))) {
      open = undefined;
      continue;
    }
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
  const headBytes = MERGE_STATES_HEAD.length;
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
