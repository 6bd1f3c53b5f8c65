/**
 * Copies short byte strings with similar lifetimes into shared blocks. Allocating a separate buffer
 * for each copy is several times slower.
 */
export class Copies {
  #block = new Uint8Array(0);
  #filled = 0;
  readonly #blockBytes: number;

  constructor(blockBytes = 64 * 1024) {
    this.#blockBytes = blockBytes;
  }

  of(bytes: Uint8Array): Uint8Array {
    const { length } = bytes;
    if (length > this.#blockBytes / 8) return bytes.slice();
    if (this.#filled + length > this.#block.length) {
      this.#block = new Uint8Array(this.#blockBytes);
      this.#filled = 0;
    }
    const at = this.#filled;
    this.#filled += length;
    this.#block.set(bytes, at);
    return this.#block.subarray(at, this.#filled);
  }
}
