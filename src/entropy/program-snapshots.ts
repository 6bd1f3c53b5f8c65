// Snapshots of a program's own: any bytes, which it gives and takes.

import { typeName } from "../base/type-name.ts";
import { concat } from "../codec/concat.ts";
import { MAX_SNAPSHOT_BYTES } from "../codec/entropy-format.ts";
import { EntropyError } from "./entropy-error.ts";
import { isSizeList } from "./fit-check.ts";
import {
  NOTHING_TAKEN,
  type StreamBytes,
  type StreamSink,
  type StreamSource,
  streamOf,
  type TakenStream,
} from "./snapshot.ts";
import { StagedBytes, type Staging } from "./staged-bytes.ts";

/** A ReadableStream: not all of its types say that it can be iterated. */
export interface WebStream {
  getReader(): unknown;
}

/** Bytes that can be read in pieces, as often as wanted: a Blob is so, and a ReceivedSnapshot. */
export interface SizedBytes {
  /** How many there are: up to 2^32 - 2. */
  readonly size: number;
  stream(): AsyncIterable<Uint8Array> | WebStream;
}

/** What a snapshot may be: text goes as UTF-8; of pieces, all together are the snapshot. */
export type SnapshotContent =
  | string
  | ArrayBufferView
  | ArrayBuffer
  | SizedBytes
  | Iterable<Uint8Array>
  | AsyncIterable<Uint8Array>
  | WebStream;

/** Where a program's snapshots come from. */
export interface SnapshotSource {
  /** The snapshot as it is now; called for each receiver. What it throws ends the sending, and the receiver keeps what it had. */
  snapshot(): SnapshotContent | Promise<SnapshotContent>;
}

/** Where snapshots go that a program takes. */
export interface SnapshotSink {
  /**
   * Called once for each snapshot that has come whole. Its sender hears that it was taken when this has returned, or what it returns has
   * resolved; and what it throws.
   */
  apply(snapshot: ReceivedSnapshot): unknown;
}

/** A snapshot that has come whole. It is there until apply() is through. */
export class ReceivedSnapshot implements SizedBytes {
  readonly #stream: StreamBytes;
  /** Where its sender is, "host:port". */
  readonly from: string;
  #isOver = false;

  constructor(stream: StreamBytes, from: string) {
    this.#stream = stream;
    this.from = from;
  }

  /** Its bytes. */
  get size(): number {
    return this.#stream.size;
  }

  /** All of it in pieces, from the beginning at each call: a long one is on the disk. */
  async *stream(): AsyncGenerator<Uint8Array> {
    this.#check();
    for await (const piece of this.#stream.pieces()) {
      yield piece;
      this.#check();
    }
  }

  /** All of it in one array. */
  async bytes(): Promise<Uint8Array> {
    const pieces: Uint8Array[] = [];
    for await (const piece of this.stream()) pieces.push(piece);
    return concat(pieces);
  }

  /** All of it as UTF-8. */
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

/** Has a program take snapshots. */
export const programSink = (sink: SnapshotSink): StreamSink => ({
  async take(stream, from): Promise<TakenStream> {
    if (await isSizeList(stream)) return NOTHING_TAKEN;
    const snapshot = new ReceivedSnapshot(stream, from);
    try {
      await sink.apply(snapshot);
    } catch (cause) {
      throw new EntropyError(
        "ENTROPY_SINK",
        `the application failed to apply the snapshot: ${reasonOf(cause)}`,
        { cause },
      );
    } finally {
      snapshot.end();
    }
    return { records: 1, applied: 1, refused: 0, elsewhere: 0 };
  },
});

/** Has a program give snapshots, each of which is one stream. */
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
        // It would be noticed when all has been kept.
        if (staged.size > MAX_SNAPSHOT_BYTES) break;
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

/** What has a length; undefined for pieces, of which nobody knows how many come. */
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
    `the application failed to provide its snapshot: ${reasonOf(cause)}; the receiver keeps what it had`,
    { cause },
  );
}

const reasonOf = (cause: unknown): string =>
  cause instanceof Error ? cause.message : String(cause);
