// Application-defined snapshots: arbitrary bytes that an application sends and receives over the
// entropy channel.

import { messageOf } from "../base/errors.ts";
import { ENTROPY } from "../base/layouts/codec.ts";
import { typeName } from "../base/type-name.ts";
import { concat } from "../codec/concat.ts";
import { EntropyError } from "./entropy-error.ts";
import { isSizeList } from "./size-list-head.ts";
import {
  NOTHING_TAKEN,
  type StreamBytes,
  type StreamSink,
  type StreamSource,
  streamOf,
  type TakenStream,
} from "./snapshot.ts";
import { StagedBytes, type Staging } from "./staged-bytes.ts";

/**
 * A web ReadableStream. It has its own type here because not every declaration of ReadableStream is
 * async iterable.
 */
export interface WebStream {
  getReader(): unknown;
}

/**
 * Bytes of known size that can be streamed any number of times, such as a Blob or a
 * ReceivedSnapshot.
 */
export interface SizedBytes {
  /** The size in bytes, at most 2^32 - 2. */
  readonly size: number;
  stream(): AsyncIterable<Uint8Array> | WebStream;
}

/**
 * The content of a snapshot. A string is sent as UTF-8. The chunks of an iterable or a stream are
 * concatenated.
 */
export type SnapshotContent =
  | string
  | ArrayBufferView
  | ArrayBuffer
  | SizedBytes
  | Iterable<Uint8Array>
  | AsyncIterable<Uint8Array>
  | WebStream;

/** Provides an application's snapshots. */
export interface SnapshotSource {
  /**
   * Returns the current snapshot. Called once for each receiver. If it throws, sending fails with
   * ENTROPY_SOURCE and the receiver's data is unchanged.
   */
  snapshot(): SnapshotContent | Promise<SnapshotContent>;
}

/** Receives snapshots for an application. */
export interface SnapshotSink {
  /**
   * Called once for each completely received snapshot. The sender gets its acknowledgement when
   * this method returns, or when the promise that it returns resolves. If it throws, the error is
   * reported to the sender as ENTROPY_SINK.
   */
  apply(snapshot: ReceivedSnapshot): unknown;
}

/**
 * A completely received snapshot. It can be read only until apply() finishes. Later reads throw
 * ENTROPY_SINK.
 */
export class ReceivedSnapshot implements SizedBytes {
  readonly #stream: StreamBytes;
  /** The sender's address, as "host:port". */
  readonly from: string;
  #isOver = false;

  constructor(stream: StreamBytes, from: string) {
    this.#stream = stream;
    this.from = from;
  }

  /** The size in bytes. */
  get size(): number {
    return this.#stream.size;
  }

  /**
   * Yields the content in chunks, from the start on every call. Use it for large snapshots, which
   * are buffered on disk.
   */
  async *stream(): AsyncGenerator<Uint8Array> {
    this.#check();
    for await (const piece of this.#stream.pieces()) {
      yield piece;
      this.#check();
    }
  }

  /** Returns the whole content as one array. */
  async bytes(): Promise<Uint8Array> {
    const pieces: Uint8Array[] = [];
    for await (const piece of this.stream()) pieces.push(piece);
    return concat(pieces);
  }

  /** Returns the whole content decoded as UTF-8. */
  async text(): Promise<string> {
    return new TextDecoder().decode(await this.bytes());
  }

  /** @internal */
  end(): void {
    this.#isOver = true;
  }

  #check(): void {
    if (!this.#isOver) return;
    throw new EntropyError(
      "ENTROPY_SINK",
      "the snapshot is no longer available, because apply() has finished: return a promise from apply() that resolves after the snapshot has been read",
    );
  }
}

/** Adapts an application's sink to the channel. */
export const programSink = (sink: SnapshotSink): StreamSink => ({
  async take(stream, from): Promise<TakenStream> {
    if (await isSizeList(stream)) return NOTHING_TAKEN;
    const snapshot = new ReceivedSnapshot(stream, from);
    try {
      await sink.apply(snapshot);
    } catch (cause) {
      throw new EntropyError(
        "ENTROPY_SINK",
        `the application failed to apply the snapshot: ${messageOf(cause)}`,
        { cause },
      );
    } finally {
      snapshot.end();
    }
    return { records: 1, applied: 1, refused: 0, elsewhere: 0 };
  },
});

/** Adapts an application's source to the channel. Each snapshot is one stream. */
export const programSource = (source: SnapshotSource, staging: Staging): StreamSource => ({
  async *streams() {
    let staged: StagedBytes | undefined;
    try {
      const content = await source.snapshot();
      const known = sizedStream(content);
      if (known !== undefined) {
        yield known;
        return;
      }
      staged = new StagedBytes(staging);
      for await (const piece of piecesOf(content)) {
        staged.add(bytesOf(piece).slice());
        if (staged.isFull) await staged.settled();
        // Stop early, instead of buffering everything before the size check fails.
        if (staged.size > ENTROPY.maxSnapshotBytes) break;
      }
      await staged.settled();
    } catch (cause) {
      staged?.release();
      throw sourceError(cause);
    }
    try {
      yield staged;
    } finally {
      staged.release();
    }
  },
});

/** Returns a stream for content of known size, or undefined for an iterable of unknown size. */
function sizedStream(content: SnapshotContent): StreamBytes | undefined {
  if (typeof content === "string") return streamOf([new TextEncoder().encode(content)]);
  if (content instanceof ArrayBuffer || ArrayBuffer.isView(content)) {
    return streamOf([bytesOf(content)]);
  }
  if (typeof content !== "object" || content === null || !("stream" in content)) return undefined;
  const { size } = content;
  if (!Number.isInteger(size) || size < 0) {
    throw badContent(`its size is ${typeof size === "number" ? size : typeName(size)}`);
  }
  return {
    size,
    async *pieces() {
      try {
        for await (const piece of piecesOf(content.stream())) yield bytesOf(piece);
      } catch (cause) {
        throw sourceError(cause);
      }
    },
  };
}

function piecesOf(content: SnapshotContent): Iterable<Uint8Array> | AsyncIterable<Uint8Array> {
  const isPieces =
    typeof content === "object" &&
    content !== null &&
    (Symbol.asyncIterator in content || Symbol.iterator in content);
  if (isPieces) return content as Iterable<Uint8Array>;
  throw badContent(`it is ${typeName(content)}`);
}

function bytesOf(value: unknown): Uint8Array {
  if (value instanceof ArrayBuffer) return new Uint8Array(value);
  if (ArrayBuffer.isView(value)) {
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  }
  throw badContent(`a piece of it is ${typeName(value)}`);
}

const badContent = (what: string): EntropyError =>
  new EntropyError(
    "ENTROPY_SOURCE",
    `the application's snapshot cannot be sent, since ${what}: give text, bytes, a Blob, or pieces that are a Uint8Array each`,
  );

function sourceError(cause: unknown): EntropyError {
  if (cause instanceof EntropyError) return cause;
  return new EntropyError(
    "ENTROPY_SOURCE",
    `the application failed to provide its snapshot: ${messageOf(cause)}; the receiver keeps what it had`,
    { cause },
  );
}
