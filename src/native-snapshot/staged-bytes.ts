// Buffers incomplete streams in memory, and spills long ones to disk. All streams of a node share
// one budget, which is charged for the bytes received and never for the size that a header
// declares.

import { messageOf } from "../base/errors.ts";
import { concat } from "../codec/concat.ts";
import { EntropyError } from "./entropy-error.ts";
import type { StreamBytes } from "./snapshot.ts";

/**
 * A temporary file that disappears when it is closed. Its methods reject with file system errors.
 */
export interface Scratch {
  /** Appends bytes, which must stay unchanged until the promise resolves. */
  append(bytes: Uint8Array): Promise<void>;
  /** Reads exactly `length` bytes into a new array. */
  read(at: number, length: number): Promise<Uint8Array>;
  close(): Promise<void>;
}

export interface StagingParts {
  /** Returns the maximum total size of all streams. Called on every use. */
  readonly limitBytes: () => number;
  /** Opens a temporary file. If undefined, all streams stay in memory. */
  readonly openScratch?: (() => Promise<Scratch>) | undefined;
}

/**
 * A stream stays in memory up to this size. A longer stream goes to disk entirely, PART_BYTES at a
 * time.
 */
const MEMORY_BYTES = 64 * 1024 * 1024;
const PART_BYTES = 4 * 1024 * 1024;
/** Bytes per disk write or read. */
const STEP_BYTES = 1024 * 1024;
/** Chunks below this size are merged, because their overhead would exceed their content. */
const LONG_PIECE_BYTES = 4096;
/** Size of the blocks into which small chunks are merged. */
const BLOCK_BYTES = 64 * 1024;

/** The shared budget of all incomplete streams of a node. */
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

  /** Reserves bytes. Throws EntropyError ENTROPY_NO_ROOM. */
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
  /** The chunks in memory, which follow the data on disk. */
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

  /** True if the caller must await settled() before adding more. */
  get isFull(): boolean {
    return this.#writing !== undefined && this.#pieceBytes >= PART_BYTES;
  }

  /**
   * Appends a chunk and takes ownership of it. Throws EntropyError ENTROPY_NO_ROOM or
   * ENTROPY_STAGING.
   */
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

  /**
   * Resolves when the pending disk writes have finished. Rejects with EntropyError ENTROPY_STAGING.
   */
  async settled(): Promise<void> {
    await this.#writing;
    if (this.#failure !== undefined) throw this.#failure;
  }

  /**
   * Yields everything that was added. Await settled() first. Throws EntropyError ENTROPY_STAGING.
   */
  async *pieces(): AsyncGenerator<Uint8Array> {
    this.#closeBlock();
    for (let at = 0; at < this.#writtenBytes;) {
      const piece = await this.#read(at, Math.min(STEP_BYTES, this.#writtenBytes - at));
      at += piece.length;
      yield piece;
    }
    yield* this.#pieces;
  }

  /** Frees the memory and the temporary file. Safe to call more than once. */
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

  /** Removes the chunks from memory, and yields them merged into disk writes. */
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
  const reason = messageOf(cause);
  return new EntropyError(
    "ENTROPY_STAGING",
    `entropy channel: buffering a long stream on disk failed: ${reason}; nothing of it was applied: set --entropy-folder to a folder with more free space, or send shorter streams`,
    { cause },
  );
}
