// Adapts the streams of a valid file to an import: without their flushes, or in an older format.

import { ELEMENT_BYTES } from "../../base/layouts/collections.ts";
import { FILTER } from "../../base/layouts/filters.ts";
import { FRAME_AT } from "../../base/layouts/frames.ts";
import { setU32, u32At } from "../../base/little-endian.ts";
import type { Codec } from "../../codec/codec.ts";
import { concat, joined } from "../../codec/concat.ts";
import { decodeWrite, FRAME } from "../../link/frame.ts";
import { kindOf } from "../../snapshot/any-snapshot.ts";
import { annotationOf } from "../../snapshot/commands/annotations.ts";
import { nameOf, readMarkedCommands } from "../../snapshot/commands/read-commands.ts";
import { continuesValue } from "../../snapshot/marks.ts";
import { beginningOf, type StreamBytes } from "../../snapshot/snapshot.ts";
import {
  BODY_HEAD,
  hasMarks,
  hasMergeStates,
  MERGE_STATES_HEAD,
  readFrames,
} from "../../snapshot/snapshot-body.ts";
import { FLUSH_COMMANDS } from "./file-survey.ts";

const STAMP_END = FRAME_AT.stamp + 8;

/** Leaves out the flush commands of a stream, or sets the stamps of its floors to 0. */
export async function withoutFlushes(stream: StreamBytes, codec: Codec): Promise<StreamBytes> {
  if (kindOf(await beginningOf(stream)) === "records") {
    return { size: stream.size, pieces: () => withZeroFloors(stream) };
  }
  return measured(async function* () {
    for await (const items of readMarkedCommands(codec, stream)) {
      const kept = items.filter((item) => "type" in item || !FLUSH_COMMANDS.has(nameOf(item)));
      yield concat(
        kept.map((item) => ("type" in item ? annotationOf(item) : codec.writeRequest(item))),
      );
    }
  });
}

async function* withZeroFloors(stream: StreamBytes): AsyncGenerator<Uint8Array> {
  /** The start of a frame whose stamp is not complete yet. */
  let rest: Uint8Array = new Uint8Array(0);
  /** The offset of the next frame from the start of `rest`. */
  let at = BODY_HEAD.length;
  for await (const piece of stream.pieces()) {
    const bytes = rest.length === 0 ? piece : concat([rest, piece]);
    for (; at + STAMP_END <= bytes.length; at += u32At(bytes, at)) {
      if (bytes[at + FRAME_AT.type] === FRAME.floor)
        bytes.fill(0, at + FRAME_AT.stamp, at + STAMP_END);
    }
    const done = Math.min(at, bytes.length);
    rest = bytes.slice(done);
    at -= done;
    yield bytes.subarray(0, done);
  }
  yield rest;
}

/**
 * Returns a stream that release 0.7.0 can read: records without marks, and each plain collection
 * except a Bloom filter in one frame. The marks of commands are annotations, which it skips.
 */
export async function withoutMarks(stream: StreamBytes): Promise<StreamBytes> {
  if (!hasMarks(await beginningOf(stream))) return stream;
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

/** Runs `pieces` once, because a stream begins with its size. */
async function measured(pieces: StreamBytes["pieces"]): Promise<StreamBytes> {
  let size = 0;
  for await (const { length } of pieces()) size += length;
  return { size, pieces };
}
