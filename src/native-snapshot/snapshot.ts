// The interfaces between the entropy channel and snapshot data. A snapshot is a sequence of
// self-contained byte streams, which a source produces and a sink applies.

/** The unencrypted content of one stream. */
export interface StreamBytes {
  readonly size: number;
  /**
   * Yields the content in arbitrary chunks, from the start on every call. The caller owns the
   * chunks.
   */
  pieces(): AsyncIterable<Uint8Array>;
}

/** The options that the receiver of a snapshot has requested. */
export interface SnapshotRequest {
  /** True if a stream of commands should have marks (marks.ts). Records always have them. */
  readonly withMarks?: boolean;
  /** True if a member sends what it has, without catching up. The streams are marked as incomplete. */
  readonly isSalvage?: boolean;
}

/** Produces the streams of a snapshot. */
export interface StreamSource {
  /**
   * Yields at least one stream. Each has at most `maxBytes`, unless a single record is larger, and
   * is valid until the next stream is requested. Throws if the snapshot cannot be read to the end.
   */
  streams(maxBytes: number, request?: SnapshotRequest): AsyncIterable<StreamBytes>;
}

/** Applies incoming streams. */
export interface StreamSink {
  /**
   * Applies one complete stream, which is valid until the promise settles. `from` is the sender's
   * address. Rejects with EntropyError:
   * - ENTROPY_NOT_A_SNAPSHOT or ENTROPY_BAD_RECORD: nothing was applied.
   * - ENTROPY_NOT_APPLIED: the message says how much was applied.
   * - ENTROPY_SINK: the application failed to apply the snapshot.
   */
  take(stream: StreamBytes, from: string): Promise<TakenStream>;
}

/** The result of applying a stream. */
export interface TakenStream {
  /**
   * Number of records (including tombstones and floors) or commands. An application's snapshot
   * counts as one.
   */
  readonly records: number;
  /** Number of records that were new to the receiver. */
  readonly applied: number;
  /** Number of records refused because their stamp is too far ahead of the receiver's clock. */
  readonly refused: number;
  /** Number of records skipped because they belong to other members. */
  readonly elsewhere: number;
  /** Further results, which only an import asks for. An application's sink reports none. */
  readonly counts?: ImportCounts | undefined;
}

export type ImportCounts = {
  readonly [name in
    | "deleted"
    /** Keys that an earlier flush of the target has kept from being stored (flushed-records.ts). */
    | "hidden"
    /** Records that fewer than a majority of their replicas have confirmed, at DC_ONE. */
    | "inMinority"
    /** The answer to a flush question: keys of the whole cluster, and keys of one shard. */
    | "flushed"
    | "flushedInShard"
    /** Tables in which some keys could not be counted for that answer. */
    | "uncounted"
    /** Keys with digests, by the result of reading them back (verifying-sink.ts). */
    | "verified"
    | "expired"
    | "partlyExpired"
    | "belowFloor"
    | "merged"
    | "superseded"
    | "backend"
    | "unsupported"]?: number;
  /** Keys that tombstones or expired records have deleted. */
};

/** Returns the field of a TakenStream with the counts that are not 0, if there are any. */
export function someCounts(all: ImportCounts): Pick<TakenStream, "counts"> {
  const entries = Object.entries(all).filter(([, count]) => count > 0);
  return entries.length === 0 ? {} : { counts: Object.fromEntries(entries) };
}

/** Adds the results of two streams, or of two sinks. */
export function addTaken(one: TakenStream, other: TakenStream): TakenStream {
  const counts: Record<string, number> = { ...one.counts };
  for (const [name, count] of Object.entries(other.counts ?? {}))
    counts[name] = (counts[name] ?? 0) + count;
  return {
    records: one.records + other.records,
    applied: one.applied + other.applied,
    refused: one.refused + other.refused,
    elsewhere: one.elsewhere + other.elsewhere,
    ...((one.counts ?? other.counts) && { counts }),
  };
}

/** The result for an empty stream. */
export const NOTHING_TAKEN: TakenStream = { records: 0, applied: 0, refused: 0, elsewhere: 0 };

/** Wraps in-memory bytes as a stream. */
export function streamOf(parts: readonly Uint8Array[]): StreamBytes {
  return {
    size: parts.reduce((sum, part) => sum + part.length, 0),
    async *pieces() {
      yield* parts;
    },
  };
}

/** Returns the first bytes of a stream, by default enough to detect its format. */
export async function beginningOf(stream: StreamBytes, length = 8): Promise<Uint8Array> {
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

/** Runs `pieces` once, because a stream begins with its size. */
export async function measured(pieces: StreamBytes["pieces"]): Promise<StreamBytes> {
  let size = 0;
  for await (const { length } of pieces()) size += length;
  return { size, pieces };
}
