// A sink that detects the format of a stream: Ringlet records, commands as in a Redis append-only
// file, or an empty stream.

import { latin1 } from "../base/latin1.ts";
import { sameBytes } from "../base/same-bytes.ts";
import { EntropyError } from "./entropy-error.ts";
import { NOTHING_TAKEN, type StreamBytes, type StreamSink, type TakenStream } from "./snapshot.ts";
import { BODY_HEAD } from "./snapshot-body.ts";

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
  if (sameBytes(beginning, BODY_HEAD)) return "records";
  const text = latin1(beginning);
  if (text.startsWith("REDIS") || text.startsWith("VALKEY")) {
    throw notASnapshot(
      "it is an RDB file, and only commands can be replayed: set aof-use-rdb-preamble to no on the sender's server, and have it rewrite its append-only file",
    );
  }
  if (text.startsWith("RINGLET")) throw notASnapshot("a newer version of Ringlet has sent it");
  return "commands";
}

/** Returns the first bytes of a stream, by default enough to detect its format. */
export async function beginningOf(
  stream: StreamBytes,
  length = BODY_HEAD.length,
): Promise<Uint8Array> {
  const beginning = new Uint8Array(Math.min(length, stream.size));
  let filled = 0;
  for await (const piece of stream.pieces()) {
    const part = piece.subarray(0, beginning.length - filled);
    beginning.set(part, filled);
    filled += part.length;
    if (filled === beginning.length) break;
  }
  return beginning;
}

const notASnapshot = (reason: string): EntropyError =>
  new EntropyError(
    "ENTROPY_NOT_A_SNAPSHOT",
    `the stream is not a snapshot that this node can apply: ${reason}; nothing of it was applied`,
  );
