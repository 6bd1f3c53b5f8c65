// Removes the flushes from the streams of a valid file.

import { FRAME_AT } from "../../base/layouts/frames.ts";
import type { Codec } from "../../codec/codec.ts";
import { concat } from "../../codec/concat.ts";
import { FRAME, frameLength } from "../../link/frame.ts";
import { kindOf } from "../../native-snapshot/any-snapshot.ts";
import { annotationOf } from "../../native-snapshot/commands/annotations.ts";
import { nameOf, readMarkedCommands } from "../../native-snapshot/commands/read-commands.ts";
import { beginningOf, measured, type StreamBytes } from "../../native-snapshot/snapshot.ts";
import { BODY_HEAD } from "../../native-snapshot/snapshot-body.ts";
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
    for (; at + STAMP_END <= bytes.length; at += frameLength(bytes, at)) {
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
