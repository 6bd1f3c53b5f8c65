import type { BufferPool } from "./buffer-pool.ts";

/** Up to this length, a loop copies faster than a view can be created. */
const MAX_LOOP_BYTES = 64;
/** The largest buffer that release() retains by default, if there is a pool and if there is none. */
const MAX_OWN_BYTES = { withPool: 256 * 1024, withoutPool: 4 * 1024 * 1024 } as const;
/** A long value is usually followed by a few bytes, which should not need another buffer. */
const TRAILER_BYTES = 1024;

/** An append-only byte buffer that grows as needed. */
export class GrowingBytes {
  /** The whole buffer and a DataView of it. take() may replace both. */
  bytes: Uint8Array<ArrayBuffer>;
  view: DataView<ArrayBuffer>;
  /** The number of bytes in use. */
  length = 0;
  readonly #maxBytes: number;
  readonly #maxOwnBytes: number;
  readonly #pool: BufferPool | undefined;
  /** The buffer to which release() returns. Undefined unless a longer one has replaced it. */
  #own: Uint8Array<ArrayBuffer> | undefined;

  /**
   * The buffer does not reserve spare capacity beyond `maxBytes`. With a `pool`, contents beyond
   * `maxOwnBytes` are in a borrowed buffer, so a view is valid only until the next write or release().
   */
  constructor(
    firstBytes = 256,
    maxBytes = Number.POSITIVE_INFINITY,
    pool?: BufferPool,
    maxOwnBytes: number = MAX_OWN_BYTES.withPool,
  ) {
    this.#maxOwnBytes = pool === undefined ? MAX_OWN_BYTES.withoutPool : maxOwnBytes;
    this.#pool = pool;
    this.#maxBytes = maxBytes;
    this.bytes = new Uint8Array(firstBytes);
    this.view = new DataView(this.bytes.buffer);
  }

  /** Reserves `length` bytes at the end, and returns their offset. */
  take(length: number): number {
    const at = this.length;
    this.length += length;
    if (this.length > this.bytes.length) this.#grow(at);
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

  /** Whether the buffer is too long to be retained by release(). */
  get isLong(): boolean {
    return this.#own !== undefined;
  }

  /** Ensures that `length` more bytes fit without growing again. */
  reserve(length: number): void {
    this.length = this.take(length);
  }

  /** Empties the buffer, and gives up the memory of long contents. */
  release(): void {
    if (this.#own !== undefined) this.#pool?.give(this.bytes);
    this.abandon();
  }

  /** Like release(), but leaves a borrowed buffer to whoever holds a view of it. */
  abandon(): void {
    this.length = 0;
    if (this.#own === undefined) return;
    this.#use(this.#own);
    this.#own = undefined;
  }

  /** `used` is the number of bytes to preserve. */
  #grow(used: number): void {
    const { bytes } = this;
    const pool = this.#pool;
    const size = Math.max(
      this.length + Math.min(TRAILER_BYTES, this.length >>> 4),
      bytes.length * 2,
    );
    const capped = Math.max(this.length, Math.min(size, this.#maxBytes));
    const isLong = capped > this.#maxOwnBytes;
    const grown = isLong && pool !== undefined ? pool.take(capped) : new Uint8Array(capped);
    grown.set(bytes.subarray(0, used));
    if (this.#own !== undefined) pool?.give(bytes);
    else if (isLong) this.#own = bytes;
    this.#use(grown);
  }

  #use(bytes: Uint8Array<ArrayBuffer>): void {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer);
  }
}
