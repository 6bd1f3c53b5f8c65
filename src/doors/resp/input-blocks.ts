/**
 * The input buffers of clients that send a long command, or that keep sending while one of their
 * commands is waiting. Allocating a buffer per chunk would make V8 run a full garbage collection
 * every few MB, which stalls all clients.
 */
import type { BufferPool } from "../../base/buffer-pool.ts";

const BLOCK_BYTES = 256 * 1024;
/**
 * Maximum number of blocks. Further clients allocate their own buffers, because a block is larger
 * than most clients need.
 */
const MAX_BLOCKS = 8;
/**
 * The limit for all long blocks together. A long block is lent before its input has arrived, so
 * the budget for buffered input does not cover it.
 */
const MAX_LONG_BYTES = 64 * 1024 * 1024;

export class InputBlocks {
  readonly #free: Uint8Array[] = [];
  #made = 0;
  readonly #pool: BufferPool | undefined;
  /** The long blocks that are lent out, and their total size. */
  readonly #long = new Set<Uint8Array>();
  #longBytes = 0;

  constructor(pool?: BufferPool) {
    this.#pool = pool;
  }

  /** Returns a block that can hold `bytes` bytes, or undefined if none is available. */
  lend(bytes: number): Uint8Array | undefined {
    if (bytes > BLOCK_BYTES) return undefined;
    if (this.#free.length !== 0 || this.#made === MAX_BLOCKS) return this.#free.pop();
    this.#made++;
    return new Uint8Array(BLOCK_BYTES);
  }

  /** Like lend(), for a block of about the given size. */
  lendLong(bytes: number): Uint8Array | undefined {
    if (this.#pool === undefined || this.#longBytes + bytes > MAX_LONG_BYTES) return undefined;
    const block = this.#pool.take(bytes);
    this.#long.add(block);
    this.#longBytes += block.length;
    return block;
  }

  takeBack(block: Uint8Array): void {
    if (!this.#long.delete(block)) {
      this.#free.push(block);
      return;
    }
    this.#longBytes -= block.length;
    this.#pool!.give(block);
  }
}
