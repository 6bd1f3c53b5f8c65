/** Copies of short byte strings that go at about the same time. Many share their memory: with its own, each takes several times as long to make. */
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
