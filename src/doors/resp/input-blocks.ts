/**
 * Memory that a door lends to clients who go on sending while a command of theirs waits. With a new buffer for each chunk, V8 collects all its
 * garbage after every few MB, and all clients wait for that.
 */

const BLOCK_BYTES = 256 * 1024;
/** Further clients have buffers of their own: a block takes more than most of them keep in it. */
const MAX_BLOCKS = 8;

export class InputBlocks {
  readonly #free: Uint8Array[] = [];
  #made = 0;

  /** A block with room for `bytes`; undefined: there is none. */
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
