// Reads the marks of a stream of either format.

import type { RespRequestFace } from "../codec/resp-request.ts";
import { kindOf } from "./any-snapshot.ts";
import { readMarkedCommands } from "./commands/read-commands.ts";
import { decodeMark, isMark, type Mark } from "./marks.ts";
import { beginningOf, type StreamBytes } from "./snapshot.ts";
import { hasMarks, readMarkedFrames } from "./snapshot-body.ts";

/** Throws EntropyError ENTROPY_NOT_A_SNAPSHOT or ENTROPY_BAD_RECORD. */
export async function* readMarks(
  codec: Pick<RespRequestFace, "parseRequests">,
  stream: StreamBytes,
): AsyncGenerator<Mark> {
  const head = await beginningOf(stream);
  if (kindOf(head) === "commands") {
    for await (const items of readMarkedCommands(codec, stream))
      yield* items.filter((item) => "type" in item);
  } else if (hasMarks(head)) {
    for await (const frames of readMarkedFrames(stream))
      yield* frames.filter(isMark).map(decodeMark);
  }
}
