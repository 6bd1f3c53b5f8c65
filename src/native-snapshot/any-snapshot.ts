// A sink that detects the format of a stream: Ringlet records, commands as in a Redis append-only
// file, or an empty stream.

import { latin1 } from "../base/latin1.ts";
import { EntropyError } from "./entropy-error.ts";
import {
  beginningOf,
  NOTHING_TAKEN,
  type StreamBytes,
  type StreamSink,
  type TakenStream,
} from "./snapshot.ts";
import { isRecordsHead } from "./snapshot-body.ts";

export interface SnapshotKinds {
  readonly records: StreamSink;
  readonly commands: StreamSink;
}

export class AnySnapshot implements StreamSink {
  readonly #kinds: SnapshotKinds;

  constructor(kinds: SnapshotKinds) {
    this.#kinds = kinds;
  }

  async take(stream: StreamBytes, from: string): Promise<TakenStream> {
    if (stream.size === 0) return NOTHING_TAKEN;
    const kind = kindOf(await beginningOf(stream));
    return await this.#kinds[kind].take(stream, from);
  }
}

/**
 * Returns the format of a stream from its first bytes. Throws EntropyError ENTROPY_NOT_A_SNAPSHOT
 * for an unsupported format.
 */
export function kindOf(beginning: Uint8Array): "records" | "commands" {
  if (isRecordsHead(beginning)) return "records";
  const text = latin1(beginning);
  if (text.startsWith("REDIS") || text.startsWith("VALKEY")) {
    throw notASnapshot(
      "it is an RDB file, and only commands can be replayed: set aof-use-rdb-preamble to no on the sender's server, and have it rewrite its append-only file",
    );
  }
  if (text.startsWith("RINGLET")) throw notASnapshot("a newer version of Ringlet has sent it");
  return "commands";
}

const notASnapshot = (reason: string): EntropyError =>
  new EntropyError(
    "ENTROPY_NOT_A_SNAPSHOT",
    `the stream is not a snapshot that this node can apply: ${reason}; nothing of it was applied`,
  );
