/**
 * The input buffers of clients that send a long command, or that keep sending while one of their
 * commands is waiting. Allocating a buffer per chunk would make V8 run a full garbage collection
 * every few MB, which stalls all clients.
 */
import type { BufferPool } from "../../base/buffer-pool.ts";
import type { ClientMemory } from "../client-memory.ts";

const BLOCK_BYTES = 256 * 1024;
/**
 * Maximum number of blocks. Further clients allocate their own buffers, because a block is larger
 * than most clients need.
 */
const MAX_BLOCKS = 8;
/** A long block is lent before its input has arrived, so only up to this share of the budget. */
const LONG_SHARE = 1 / 4;

export class InputBlocks {
  readonly #free: Uint8Array[] = [];
  #made = 0;
  readonly #pool: BufferPool | undefined;
  readonly #memory: ClientMemory;
  /** The long blocks that are lent out. */
  readonly #long = new Set<Uint8Array>();

  constructor(memory: ClientMemory, pool?: BufferPool) {
    this.#memory = memory;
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
    const { inputBytes, limits } = this.#memory;
    if (!this.#pool || inputBytes + bytes > limits.inFlightBudgetBytes * LONG_SHARE)
      return undefined;
    const block = this.#pool.take(bytes);
    this.#long.add(block);
    return block;
  }

  takeBack(block: Uint8Array): void {
    if (this.#long.delete(block)) this.#pool!.give(block);
    else this.#free.push(block);
  }
}
