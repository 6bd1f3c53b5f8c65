// The plain bytes of a stream that is not whole yet: in memory, and from some length on, on a disk. A budget that all streams of a node
// share bounds them by what has come, never by what a header promises.

import { concat } from "../codec/concat.ts";
import { EntropyError } from "./entropy-error.ts";
import type { StreamBytes } from "./snapshot.ts";

/** A place on a disk for bytes that are gone when it is closed. Its methods reject with the errors of the file system. */
export interface Scratch {
  /** Adds bytes, which stay as they are until it resolves. */
  append(bytes: Uint8Array): Promise<void>;
  /** As many bytes as asked for, in memory of their own. */
  read(at: number, length: number): Promise<Uint8Array>;
  close(): Promise<void>;
}

export interface StagingParts {
  /** Bytes that all streams may hold together; read at every use. */
  readonly limitBytes: () => number;
  /** Undefined: all stays in memory. */
  readonly openScratch?: (() => Promise<Scratch>) | undefined;
}

/** Bytes of a stream that stay in memory; of a longer one all goes to the disk, so many at a time. */
const MEMORY_BYTES = 64 * 1024 * 1024;
const PART_BYTES = 4 * 1024 * 1024;
/** Bytes that are written, or read back, at a time. */
const STEP_BYTES = 1024 * 1024;
/** Pieces below this are put together: each by itself would cost more than it holds. */
const LONG_PIECE_BYTES = 4096;
/** Bytes of the memory that they are put together in. */
const BLOCK_BYTES = 64 * 1024;

/** All unfinished streams of a node. */
export class Staging {
  readonly #parts: StagingParts;
  #heldBytes = 0;

  constructor(parts: StagingParts) {
    this.#parts = parts;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  get openScratch(): StagingParts["openScratch"] {
    return this.#parts.openScratch;
  }

  /** Throws EntropyError ENTROPY_NO_ROOM. */
  take(bytes: number): void {
    const limitBytes = this.#parts.limitBytes();
    if (this.#heldBytes + bytes > limitBytes) {
      throw new EntropyError(
        "ENTROPY_NO_ROOM",
        `entropy channel: incomplete streams hold ${this.#heldBytes} bytes, and may hold ${limitBytes}; nothing of this one was applied: send it again later, or send shorter streams`,
      );
    }
    this.#heldBytes += bytes;
  }

  give(bytes: number): void {
    this.#heldBytes -= bytes;
  }
}

export class StagedBytes implements StreamBytes {
  readonly #staging: Staging;
  /** What is in memory, behind all that is on the disk. */
  #pieces: Uint8Array[] = [];
  #pieceBytes = 0;
  #block = new Uint8Array(0);
  #filled = 0;
  #scratch: Scratch | undefined;
  #writtenBytes = 0;
  #writing: Promise<void> | undefined;
  #failure: EntropyError | undefined;
  #size = 0;
  #isReleased = false;

  constructor(staging: Staging) {
    this.#staging = staging;
  }

  get size(): number {
    return this.#size;
  }

  /** Whether the disk must take some of it before more is added: settled() says when. */
  get isFull(): boolean {
    return this.#writing !== undefined && this.#pieceBytes >= PART_BYTES;
  }

  /** Adds a piece, which is the stage's from then on. Throws EntropyError ENTROPY_NO_ROOM and ENTROPY_STAGING. */
  add(piece: Uint8Array): void {
    if (this.#failure !== undefined) throw this.#failure;
    this.#staging.take(piece.length);
    this.#size += piece.length;
    this.#pieceBytes += piece.length;
    if (piece.length >= LONG_PIECE_BYTES) {
      this.#closeBlock();
      this.#pieces.push(piece);
    } else {
      if (this.#filled + piece.length > this.#block.length) {
        this.#closeBlock();
        this.#block = new Uint8Array(BLOCK_BYTES);
      }
      this.#block.set(piece, this.#filled);
      this.#filled += piece.length;
    }
    const { openScratch } = this.#staging;
    const most = this.#scratch === undefined ? MEMORY_BYTES : PART_BYTES;
    if (openScratch === undefined || this.#writing !== undefined || this.#pieceBytes < most) return;
    this.#writing = this.#write(openScratch);
  }

  /** Resolves when the disk has what it is to take. Rejects with EntropyError ENTROPY_STAGING. */
  async settled(): Promise<void> {
    await this.#writing;
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** All that was added; settle it before. Throws EntropyError ENTROPY_STAGING. */
  async *pieces(): AsyncGenerator<Uint8Array> {
    this.#closeBlock();
    for (let at = 0; at < this.#writtenBytes; ) {
      const piece = await this.#read(at, Math.min(STEP_BYTES, this.#writtenBytes - at));
      at += piece.length;
      yield piece;
    }
    yield* this.#pieces;
  }

  /** Lets go of all of it. Safe to call again. */
  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#staging.give(this.#size);
    this.#pieces = [];
    this.#block = new Uint8Array(0);
    this.#filled = 0;
    void Promise.resolve(this.#writing)
      .then(() => this.#scratch?.close())
      .catch(() => {});
  }

  async #write(openScratch: () => Promise<Scratch>): Promise<void> {
    try {
      this.#scratch ??= await openScratch();
      while (this.#pieceBytes >= PART_BYTES && !this.#isReleased) {
        for (const part of this.#takeParts()) {
          await this.#scratch.append(part);
          this.#writtenBytes += part.length;
        }
      }
    } catch (cause) {
      this.#failure = cannotStage(cause);
    } finally {
      this.#writing = undefined;
    }
  }

  /** All that is in memory, put together for the disk. */
  *#takeParts(): Generator<Uint8Array> {
    this.#closeBlock();
    const pieces = this.#pieces;
    this.#pieces = [];
    this.#pieceBytes = 0;
    let first = 0;
    let bytes = 0;
    for (const [at, piece] of pieces.entries()) {
      bytes += piece.length;
      if (bytes < STEP_BYTES && at !== pieces.length - 1) continue;
      yield concat(pieces.slice(first, at + 1));
      first = at + 1;
      bytes = 0;
    }
  }

  async #read(at: number, length: number): Promise<Uint8Array> {
    try {
      return await this.#scratch!.read(at, length);
    } catch (cause) {
      throw cannotStage(cause);
    }
  }

  #closeBlock(): void {
    if (this.#filled > 0) this.#pieces.push(this.#block.subarray(0, this.#filled));
    this.#block = this.#block.subarray(this.#filled);
    this.#filled = 0;
  }
}

function cannotStage(cause: unknown): EntropyError {
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new EntropyError(
    "ENTROPY_STAGING",
    `entropy channel: buffering a long stream on disk failed: ${reason}; nothing of it was applied: set --entropy-folder to a folder with more free space, or send shorter streams`,
    { cause },
  );
}
