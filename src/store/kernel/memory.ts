/**
 * Views of the kernel's linear memory. Any call into the kernel may grow the memory, which
 * recreates the views, so read `bytes` and `words` again after each call.
 *
 * Growth empties the old views. This is detected through `length`, because V8 reads `byteLength`
 * through a call that takes ten times as long.
 */
export class KernelMemory {
  readonly #memory: WebAssembly.Memory;
  #bytes: Uint8Array<ArrayBuffer>;
  #words: Uint32Array<ArrayBuffer>;
  #data: DataView<ArrayBuffer>;

  constructor(memory: WebAssembly.Memory) {
    this.#memory = memory;
    const buffer = memory.buffer as ArrayBuffer;
    this.#bytes = new Uint8Array(buffer);
    this.#words = new Uint32Array(buffer);
    this.#data = new DataView(buffer);
  }

  /** The memory as bytes. */
  get bytes(): Uint8Array<ArrayBuffer> {
    if (this.#bytes.length === 0) this.#refresh();
    return this.#bytes;
  }

  /** The memory as aligned 32-bit words, indexed by address / 4. */
  get words(): Uint32Array<ArrayBuffer> {
    if (this.#words.length === 0) this.#refresh();
    return this.#words;
  }

  /** A view for 64-bit little-endian reads. */
  get data(): DataView<ArrayBuffer> {
    if (this.#bytes.length === 0) this.#refresh();
    return this.#data;
  }

  #refresh(): void {
    const buffer = this.#memory.buffer as ArrayBuffer;
    this.#bytes = new Uint8Array(buffer);
    this.#words = new Uint32Array(buffer);
    this.#data = new DataView(buffer);
  }
}
