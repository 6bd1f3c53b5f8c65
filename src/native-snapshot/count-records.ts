// Validates a snapshot stream and counts its records, without applying it.

import type { RespRequestFace } from "../codec/resp-request.ts";
import { kindOf } from "./any-snapshot.ts";
import { readCommands } from "./commands/read-commands.ts";
import { continuesValue } from "./marks.ts";
import { beginningOf, type StreamBytes } from "./snapshot.ts";
import { checkRecord, hasMergeStates, readFrames } from "./snapshot-body.ts";

/**
 * Reads the whole stream and returns the number of records or commands. Throws EntropyError
 * ENTROPY_NOT_A_SNAPSHOT or ENTROPY_BAD_RECORD.
 */
export async function countRecords(
  codec: Pick<RespRequestFace, "parseRequests">,
  stream: StreamBytes,
  check: (frame: Uint8Array, anyState: boolean) => void = checkRecord,
): Promise<number> {
  let count = 0;
  if (kindOf(await beginningOf(stream)) === "commands") {
    for await (const commands of readCommands(codec, stream)) count += commands.length;
    return count;
  }
  const anyState = await hasMergeStates(stream);
  for await (const frames of readFrames(stream)) {
    for (const frame of frames) {
      check(frame, anyState);
      if (!continuesValue(frame)) count++;
    }
  }
  return count;
}
