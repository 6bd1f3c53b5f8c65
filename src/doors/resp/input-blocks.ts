/**
 * A pool of input buffers for clients that keep sending while one of their commands is waiting.
 * Allocating a buffer per chunk would make V8 run a full garbage collection every few MB, which
 * stalls all clients.
 */

const BLOCK_BYTES = 256 * 1024;
/**
 * Maximum number of blocks. Further clients allocate their own buffers, because a block is larger
 * than most clients need.
 */
const MAX_BLOCKS = 8;

export class InputBlocks {
  readonly #free: Uint8Array[] = [];
  #made = 0;

  /** Returns a block that can hold `bytes` bytes, or undefined if none is available. */
  lend(bytes: number): Uint8Array | undefined {
    if (bytes > BLOCK_BYTES) return undefined;
    if (this.#free.length !== 0 || this.#made === MAX_BLOCKS) return this.#free.pop();
    this.#made++;
    return new Uint8Array(BLOCK_BYTES);
  }

  takeBack(block: Uint8Array): void {
    this.#free.push(block);
  }
}
