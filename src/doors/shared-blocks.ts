// Stores the pushes that clients have not read yet. Clients that receive the same push refer to one
// copy of it.

import { type BufferPool, MIN_POOLED_BYTES } from "../base/buffer-pool.ts";

/** The size of a block that collects short pushes. A longer push has blocks of its own. */
export const BLOCK_BYTES = MIN_POOLED_BYTES;

/** A buffer to which bytes are only appended. */
export interface Block {
  readonly bytes: Uint8Array;
  /** The number of bytes in use. */
  length: number;
  /** The number of segments in backlogs that refer to it. */
  references: number;
  /** True once the buffer has returned to the pool. */
  isFreed: boolean;
}

/** A range of a block. */
export interface Segment {
  readonly block: Block;
  start: number;
  end: number;
}

export class SharedBlocks {
  /** The total size of the blocks that backlogs refer to. */
  bytes = 0;
  /** The number of clients that have a backlog. */
  backlogs = 0;
  /** The stored copy of each push, by the identity of its array. */
  readonly copies = new WeakMap<Uint8Array, readonly Readonly<Segment>[]>();
  readonly #pool: BufferPool | undefined;
  readonly #unused = new Set<Block>();

  constructor(pool: BufferPool | undefined) {
    this.#pool = pool;
  }

  /** Returns an empty block of at least this size. The caller must add a reference to it. */
  allocate(size: number): Block {
    const bytes = this.#pool?.take(size) ?? new Uint8Array(size);
    return { bytes, length: 0, references: 0, isFreed: false };
  }

  retain(block: Block): void {
    if (block.references++ === 0) this.bytes += block.bytes.length;
  }

  /** The block is freed later, because the next recipient of the same push may need it again. */
  release(block: Block): void {
    if (--block.references !== 0) return;
    this.bytes -= block.bytes.length;
    if (this.#unused.size === 0) void Promise.resolve().then(() => this.#freeUnused());
    this.#unused.add(block);
  }

  #freeUnused(): void {
    for (const block of this.#unused) {
      block.isFreed = block.references === 0;
      if (block.isFreed) this.#pool?.give(block.bytes);
    }
    this.#unused.clear();
  }
}
