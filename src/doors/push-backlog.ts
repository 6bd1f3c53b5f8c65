// Queues the output of a client that lags behind its pushes. A stream copies all bytes that it cannot
// send, so it gets only a little at a time, and the rest waits in blocks that clients share.

import type { ByteStream } from "../transport/stream.ts";
import { BLOCK_BYTES, type Block, type Segment, type SharedBlocks } from "./shared-blocks.ts";

/** A stream that buffers this much gets no more. Every stream reports when so much has drained. */
const FULL_BYTES = 64 * 1024;
/** The size of a write, and of the parts in which a long push is stored. */
const PART_BYTES = 256 * 1024;
/** A longer push is always queued, so that a stream never copies all of it. */
const MAX_DIRECT_BYTES = 2 * PART_BYTES;
/**
 * A client may refer to blocks of this multiple of its backlog, apart from a few. Beyond that it
 * copies short pushes, so that they do not keep the pushes of other clients in memory.
 */
const MAX_PINNED = { ratio: 4, extraBytes: 4 * BLOCK_BYTES } as const;
/** The memory of a segment, in bytes. */
const SEGMENT_BYTES = 64;
/** A refill may take this share of the backlog, and all refills this share of the budget. */
const REFILL_SHARE = 1 / 8;

/** Returns true if a push must be queued even if the client has no backlog yet. */
export const startsBacklog = (stream: ByteStream, push: Uint8Array): boolean =>
  push.length > MAX_DIRECT_BYTES || stream.bufferedBytes >= FULL_BYTES;

export class PushBacklog {
  /** The number of queued bytes. */
  bytes = 0;
  readonly #stream: ByteStream;
  readonly #blocks: SharedBlocks;
  readonly #limits: { readonly inFlightBudgetBytes: number };
  /** The queue starts at #first. */
  #segments: Segment[] = [];
  #first = 0;
  /** The total size of the blocks that the queue refers to. A run of segments counts once. */
  #pinnedBytes = 0;
  /** The block to which this client appends short pushes. */
  #open: Block | undefined;
  #isSending = false;
  /** Ends the stream after the last queued byte. */
  #end: (() => void) | undefined;

  constructor(stream: ByteStream, blocks: SharedBlocks, limits: { inFlightBudgetBytes: number }) {
    this.#stream = stream;
    this.#blocks = blocks;
    this.#limits = limits;
  }

  /** The memory of the queue apart from its blocks. */
  get overheadBytes(): number {
    return (this.#segments.length - this.#first) * SEGMENT_BYTES;
  }

  /** The block of each queued segment, oldest first. */
  get blocks(): Block[] {
    return this.#segments.slice(this.#first).map(({ block }) => block);
  }

  /**
   * Queues output. With `isShared`, other clients may get the same array, which must never have
   * other contents.
   */
  add(bytes: Uint8Array, isShared: boolean): void {
    if (bytes.length === 0 || this.#end !== undefined) return;
    if (this.bytes === 0) this.#blocks.backlogs++;
    this.bytes += bytes.length;
    const { copies } = this.#blocks;
    const stored = isShared ? copies.get(bytes) : undefined;
    const isAllocated = stored?.every(({ block }) => !block.isFreed) === true;
    if (isAllocated && this.#mayPin(stored![0]!.block)) {
      for (const segment of stored!) this.#refer(segment);
    } else {
      const copy = this.#copy(bytes);
      if (isShared && !isAllocated) copies.set(bytes, copy);
    }
    this.#stream.expectWrite?.();
  }

  #mayPin(block: Block): boolean {
    if (block === this.#last?.block) return true;
    return this.#pinnedBytes < this.bytes * MAX_PINNED.ratio + MAX_PINNED.extraBytes;
  }

  get #last(): Segment | undefined {
    return this.#segments.at(-1);
  }

  #copy(bytes: Uint8Array): Segment[] {
    const copy: Segment[] = [];
    for (let at = 0; at < bytes.length;) {
      const block = this.#blockFor(bytes.length - at);
      const start = block.length;
      const part = bytes.subarray(at, at + block.bytes.length - start);
      block.bytes.set(part, start);
      block.length += part.length;
      at += part.length;
      copy.push({ block, start, end: block.length });
      this.#refer(copy.at(-1)!);
    }
    return copy;
  }

  /** Returns a block with free space, for output of which `length` bytes are left. */
  #blockFor(length: number): Block {
    const open = this.#open;
    if (open?.isFreed === false && open.length < open.bytes.length) return open;
    this.#open = this.#blocks.allocate(Math.min(Math.max(length, BLOCK_BYTES), PART_BYTES));
    return this.#open;
  }

  #refer({ block, start, end }: Readonly<Segment>): void {
    const last = this.#last;
    if (last?.block === block && last.end === start) {
      last.end = end;
      return;
    }
    if (last?.block !== block) this.#pinnedBytes += block.bytes.length;
    this.#blocks.retain(block);
    this.#segments.push({ block, start, end });
  }

  /** Passes queued output to the stream, unless it is full. It gets more if it has just drained. */
  send(hasDrained = false): void {
    const stream = this.#stream;
    if (this.#isSending || this.bytes === 0 || stream.bufferedBytes >= FULL_BYTES) return;
    // Some streams send only once per turn, so a fast client needs more than a part to catch up.
    const share = Math.min(this.bytes, this.#limits.inFlightBudgetBytes / this.#blocks.backlogs);
    const mostBytes = Math.max(FULL_BYTES, hasDrained ? share * REFILL_SHARE : 0);
    this.#isSending = true;
    try {
      while (this.bytes !== 0 && stream.bufferedBytes < mostBytes) this.#sendPart();
    } finally {
      this.#isSending = false;
    }
    if (this.bytes === 0) this.#end?.();
  }

  /** Writes the first segment. Short segments are joined, because each write is a system call. */
  #sendPart(): void {
    const segments = this.#segments;
    let end = this.#first;
    let length = 0;
    while (end < segments.length && length < FULL_BYTES) length += sizeOf(segments[end++]!);
    const taken = segments.slice(this.#first, end);
    let part = viewOf(taken[0]!);
    if (taken.length > 1) {
      part = new Uint8Array(length);
      taken.reduce((at, segment) => {
        part.set(viewOf(segment), at);
        return at + sizeOf(segment);
      }, 0);
    }
    // The write may queue more output or close the connection, so the queue is updated first.
    this.#remove(taken.length);
    this.#stream.write(part);
  }

  #remove(count: number): void {
    const segments = this.#segments;
    for (let left = count; left > 0; left--) {
      const segment = segments[this.#first++]!;
      const { block } = segment;
      if (segments[this.#first]?.block !== block) this.#pinnedBytes -= block.bytes.length;
      this.bytes -= sizeOf(segment);
      this.#blocks.release(block);
    }
    if (this.bytes === 0) {
      this.#blocks.backlogs--;
      this.#open = undefined;
    }
    if (this.#first * 2 < segments.length) return;
    this.#segments = segments.slice(this.#first);
    this.#first = 0;
  }

  /** Like ByteStream.end(), after the queued output. */
  end(graceMs: number | undefined): void {
    this.#end ??= () => this.#stream.end(graceMs);
    if (this.bytes === 0) this.#end();
  }

  /** Discards the queued output. */
  clear(): void {
    if (this.bytes !== 0) this.#remove(this.#segments.length - this.#first);
  }
}

const sizeOf = ({ start, end }: Segment): number => end - start;
const viewOf = ({ block, start, end }: Segment): Uint8Array => block.bytes.subarray(start, end);
