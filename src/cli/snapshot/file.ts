/**
 * Reads and writes snapshot files. A file is a sequence of entropy channel streams, encrypted as on
 * the channel:
 *
 *   0 "RINGSNAP" 8 u32 version 1
 *   for each stream: u64 length, then its bytes (negotiation, header, chunks)
 *   u64 0   u32 number of streams
 *
 * All integers are big-endian, as on the channel.
 */
import {
  closeSync,
  fstatSync,
  fsyncSync,
  openSync,
  readFileSync,
  readSync,
  statSync,
  writeSync,
} from "node:fs";
import { RingletError } from "../../base/errors.ts";
import type { Codec } from "../../codec/codec.ts";
import { DEFAULT_HEADER_BYTES, NEGOTIATION_BYTES } from "../../codec/entropy-format.ts";
import type { SnapshotOpenerOptions } from "../../codec/entropy-stream.ts";
import { countRecords } from "../../native-snapshot/count-records.ts";
import { EntropyError } from "../../native-snapshot/entropy-error.ts";
import { withWholeKeys } from "../../native-snapshot/old-files/whole-keys.ts";
import { type SealOptions, sealStream } from "../../native-snapshot/seal-stream.ts";
import type { StreamBytes, StreamSource } from "../../native-snapshot/snapshot.ts";
import { removeSync, renameSync } from "../../runtime/node/files/busy-files.ts";
import { syncName } from "../../runtime/node/files/sync-name.ts";

const MAGIC = "RINGSNAP";
const VERSION = 1;
const HEAD_BYTES = 12;
const LENGTH_BYTES = 8;
const COUNT_BYTES = 4;
/** Bytes per read. */
const READ_BYTES = 1024 * 1024;
/** Maximum size of a stream header. */
const MAX_HEADER_BYTES = DEFAULT_HEADER_BYTES;

/** The offset and the length of a stream in a file. */
export interface StreamPlace {
  readonly start: number;
  readonly length: number;
}

/** Writes a snapshot file under a temporary name, and renames it once it is complete. */
export class SnapshotWriter {
  readonly #path: string;
  readonly #part: string;
  readonly #codec: Codec;
  readonly #seal: SealOptions;
  readonly #file: number;
  #streams = 0;
  #at = HEAD_BYTES;
  #isOpen = true;

  /** Creates the temporary file. Throws file system errors. */
  constructor(path: string, codec: Codec, seal: SealOptions) {
    // If the path is a directory, fail now with EISDIR instead of after the whole transfer.
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory()) readFileSync(path);
    this.#path = path;
    this.#part = `${path}.part`;
    this.#codec = codec;
    this.#seal = seal;
    this.#file = openSync(this.#part, "w", 0o600);
    const head = Buffer.alloc(HEAD_BYTES);
    head.write(MAGIC, "latin1");
    head.writeUInt32BE(VERSION, MAGIC.length);
    this.#write(head, 0);
  }

  get streams(): number {
    return this.#streams;
  }

  /** The path of the file until it is complete. */
  get temporaryPath(): string {
    return this.#part;
  }

  /** Appends a stream, and reports the size of the file. The previous call must have finished. */
  async append(stream: StreamBytes, report?: (bytes: number) => void): Promise<StreamPlace> {
    const start = this.#at;
    let at = start + LENGTH_BYTES;
    for await (const bytes of sealStream(this.#codec, stream, this.#seal)) {
      this.#write(bytes, at);
      at += bytes.length;
      report?.(at);
    }
    this.#write(lengthBytes(at - start - LENGTH_BYTES), start);
    this.#at = at;
    this.#streams++;
    return { start: start + LENGTH_BYTES, length: at - start - LENGTH_BYTES };
  }

  /** Completes the file, syncs it, and renames it to its final name. */
  finish(): void {
    const end = Buffer.alloc(LENGTH_BYTES + COUNT_BYTES);
    end.writeUInt32BE(this.#streams, LENGTH_BYTES);
    this.#write(end, this.#at);
    fsyncSync(this.#file);
    this.#close();
    renameSync(this.#part, this.#path);
    syncName(this.#path);
  }

  /** Deletes the incomplete file. */
  abandon(): void {
    this.#close();
    removeSync(this.#part, { force: true });
  }

  #close(): void {
    if (this.#isOpen) closeSync(this.#file);
    this.#isOpen = false;
  }

  #write(bytes: Uint8Array, at: number): void {
    for (let done = 0; done < bytes.length;) {
      done += writeSync(this.#file, bytes, done, bytes.length - done, at + done);
    }
  }
}

/** Reads the streams of a snapshot file. */
export class SnapshotReader implements StreamSource {
  readonly #path: string;
  readonly #codec: Codec;
  readonly #opening: SnapshotOpenerOptions;
  readonly #file: number;
  #wholeStreams: readonly StreamBytes[] | undefined;

  /** Opens the file. Throws file system errors. */
  constructor(path: string, codec: Codec, opening: SnapshotOpenerOptions) {
    this.#path = path;
    this.#codec = codec;
    this.#opening = opening;
    this.#file = openSync(path, "r");
  }

  /**
   * Validates every stream, and reports the bytes checked after each. Resolves to the total size of
   * the streams. `validate` reads one stream. Rejects with EntropyError ENTROPY_SOURCE.
   */
  async check(
    report: (done: number, total: number) => void,
    validate = (stream: StreamBytes): Promise<unknown> => countRecords(this.#codec, stream),
  ): Promise<number> {
    const fileBytes = fstatSync(this.#file).size;
    let bytes = 0;
    for (const stream of this.#streams()) {
      try {
        await validate(stream);
      } catch (error) {
        throw this.#readingError(error);
      }
      bytes += stream.size;
      report(bytes, fileBytes);
    }
    return bytes;
  }

  /** Yields the streams of a file that has passed check(). Throws EntropyError ENTROPY_SOURCE. */
  async *streams(): AsyncGenerator<StreamBytes> {
    this.#wholeStreams ??= await withWholeKeys([...this.#streams()]);
    yield* this.#wholeStreams;
  }

  close(): void {
    closeSync(this.#file);
  }

  *#streams(): Generator<StreamBytes> {
    const head = this.#read(0, HEAD_BYTES);
    if (head.toString("latin1", 0, MAGIC.length) !== MAGIC)
      throw this.#broken("it is not a snapshot");
    const version = head.readUInt32BE(MAGIC.length);
    if (version !== VERSION) throw this.#broken(`its version is ${version}, not ${VERSION}`);
    let at = HEAD_BYTES;
    for (let streams = 0; ; streams++) {
      const length = Number(this.#read(at, LENGTH_BYTES).readBigUInt64BE());
      at += LENGTH_BYTES;
      if (length === 0) {
        if (this.#read(at, COUNT_BYTES).readUInt32BE() === streams) return;
        throw this.#broken("its stream count is wrong");
      }
      yield this.streamAt({ start: at, length });
      at += length;
    }
  }

  /**
   * Opens the stream at an offset. Its size comes from its header, and each read decodes it from
   * the start.
   */
  streamAt({ start, length }: StreamPlace): StreamBytes {
    const beginning = this.#codec.openSnapshot(this.#opening);
    const headBytes = Math.min(length, NEGOTIATION_BYTES + MAX_HEADER_BYTES);
    this.#reading(() => {
      beginning.push(this.#read(start, headBytes));
      // The stream is truncated inside its header, so end() throws.
      if (beginning.header === undefined) beginning.end();
    });
    const reader = this;
    return {
      size: beginning.header!.totalBytes,
      async *pieces() {
        yield* reader.#pieces(start, length);
      },
    };
  }

  *#pieces(start: number, length: number): Generator<Uint8Array> {
    const opener = this.#codec.openSnapshot(this.#opening);
    for (let at = start; at < start + length;) {
      const bytes = this.#read(at, Math.min(READ_BYTES, start + length - at));
      yield* this.#reading(() => opener.push(bytes));
      at += bytes.length;
    }
    this.#reading(() => opener.end());
  }

  /** Reads exactly `length` bytes, or throws if the file is truncated. */
  #read(at: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafeSlow(length);
    for (let done = 0; done < length;) {
      const count = readSync(this.#file, bytes, done, length - done, at + done);
      if (count === 0) throw this.#broken("it is truncated");
      done += count;
    }
    return bytes;
  }

  #reading<T>(step: () => T): T {
    try {
      return step();
    } catch (error) {
      throw this.#readingError(error);
    }
  }

  #readingError(error: unknown): unknown {
    if (!(error instanceof RingletError) || error.code === "ENTROPY_SOURCE") return error;
    return this.#broken(`${error.code}: ${error.message}`, error);
  }

  #broken(reason: string, cause?: unknown): EntropyError {
    return new EntropyError("ENTROPY_SOURCE", `${this.#path} cannot be imported: ${reason}`, {
      cause,
    });
  }
}

function lengthBytes(length: number): Buffer {
  const bytes = Buffer.alloc(LENGTH_BYTES);
  bytes.writeBigUInt64BE(BigInt(length));
  return bytes;
}
