/** Up to this length, a loop copies faster than a view can be created. */
const MAX_LOOP_BYTES = 64;

/** An append-only byte buffer that grows as needed. */
export class GrowingBytes {
  /** The whole buffer and a DataView of it. take() may replace both. */
  bytes: Uint8Array<ArrayBuffer>;
  view: DataView<ArrayBuffer>;
  /** The number of bytes in use. */
  length = 0;
  readonly #maxBytes: number;

  /** The buffer does not reserve spare capacity beyond `maxBytes`. */
  constructor(firstBytes = 256, maxBytes = Number.POSITIVE_INFINITY) {
    this.#maxBytes = maxBytes;
    this.bytes = new Uint8Array(firstBytes);
    this.view = new DataView(this.bytes.buffer);
  }

  /** Reserves `length` bytes at the end, and returns their offset. */
  take(length: number): number {
    const at = this.length;
    this.length += length;
    if (this.length > this.bytes.length) this.#grow();
    return at;
  }

  add(bytes: Uint8Array): void {
    const at = this.take(bytes.length);
    this.bytes.set(bytes, at);
  }

  /** Appends the bytes from the offset `from` up to `to`. */
  addRange(bytes: Uint8Array, from: number, to: number): void {
    let at = this.take(to - from);
    const target = this.bytes;
    if (to - from > MAX_LOOP_BYTES) target.set(bytes.subarray(from, to), at);
    else for (let i = from; i < to; i++) target[at++] = bytes[i]!;
  }

  addByte(byte: number): void {
    const at = this.take(1);
    this.bytes[at] = byte;
  }

  /** A view of the bytes in use. Later writes overwrite it if `length` is reduced. */
  get taken(): Uint8Array<ArrayBuffer> {
    return this.bytes.subarray(0, this.length);
  }

  #grow(): void {
    const grown = new Uint8Array(
      Math.max(this.length, Math.min(this.bytes.length * 2, this.#maxBytes)),
    );
    grown.set(this.bytes);
    this.bytes = grown;
    this.view = new DataView(grown.buffer);
  }
}
