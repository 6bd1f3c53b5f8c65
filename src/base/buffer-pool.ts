/**
 * Lends the large buffers through which long values pass. Filling a new buffer costs five to ten
 * times as much as a copy, because of its page faults, and V8 runs a full garbage collection for
 * every few dozen MB of them.
 */

export interface BufferPoolOptions {
  /** The limit for the total size of the buffers that are not lent out. */
  readonly maxFreeBytes: number;
  /** Calls `task` once after a delay. A buffer that stays unused for that long is discarded. */
  afterIdle(task: () => void): void;
  /** Frees the memory of a buffer without waiting for a garbage collection. */
  discard?(buffer: ArrayBuffer): void;
  /** Whether returned buffers are overwritten, so that tests notice a view that is still in use. */
  readonly overwrites?: boolean;
}

/** The smallest buffer. Callers allocate shorter ones themselves. */
export const MIN_POOLED_BYTES = 16 * 1024;
/** The most free buffers, which limits the search for one that fits. */
const MAX_FREE = 256;
/** Sizes are rounded up to this many steps per doubling, so that similar lengths share buffers. */
const STEP_BITS = 2;
const OVERWRITTEN = 0xdb;

export class BufferPool {
  readonly #options: BufferPoolOptions;
  /** The free buffers in the order of their return. */
  readonly #free: Uint8Array<ArrayBuffer>[] = [];
  #freeBytes = 0;
  /** The number of buffers at the start of #free that have been there since the last sweep. */
  #unused = 0;
  #awaitsSweep = false;
  readonly #passedOn = new WeakSet<ArrayBufferLike>();

  constructor(options: BufferPoolOptions) {
    this.#options = options;
  }

  /** The total size of the buffers that are not lent out. */
  get freeBytes(): number {
    return this.#freeBytes;
  }

  /**
   * Returns a buffer of at least `bytes` bytes. It has arbitrary contents, including the data of
   * other clients. A buffer that is never given back is garbage collected.
   */
  take(bytes: number): Uint8Array<ArrayBuffer> {
    const size = roundedUp(bytes);
    const free = this.#free;
    // The buffer that was returned last is the most likely to be in the processor's cache.
    for (let at = free.length - 1; at >= 0; at--) {
      const { length } = free[at]!;
      if (length >= bytes && length <= size * 1.5) return this.#remove(at);
    }
    return new Uint8Array(size);
  }

  /** Returns a copy of `bytes` at the start of a borrowed buffer. */
  copy(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
    const buffer = this.take(bytes.length);
    buffer.set(bytes);
    return buffer.subarray(0, bytes.length);
  }

  /**
   * Takes back the buffer of `view`, which must come from take() or copy(). Call it once, when no
   * socket, file or log can read any view of that buffer again.
   */
  give(view: Uint8Array): void {
    const buffer = new Uint8Array(view.buffer as ArrayBuffer);
    const { maxFreeBytes, overwrites } = this.#options;
    if (overwrites === true) {
      if (this.#free.some((one) => one.buffer === buffer.buffer))
        throw new Error("a buffer was returned to the pool twice");
      buffer.fill(OVERWRITTEN);
    }
    if (buffer.length > maxFreeBytes) {
      this.#options.discard?.(buffer.buffer);
      return;
    }
    this.#free.push(buffer);
    this.#freeBytes += buffer.length;
    while (this.#freeBytes > maxFreeBytes || this.#free.length > MAX_FREE) this.#discardOldest();
    this.#sweepLater();
  }

  /** Like give(), once the running code has returned to the event loop. */
  giveSoon(view: Uint8Array): void {
    void Promise.resolve().then(() => this.give(view));
  }

  /**
   * Passes a borrowed buffer on with `view`, which only one consumer will read. If that consumer
   * does not call finish(), the buffer is garbage collected.
   */
  passOn(view: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> {
    this.#passedOn.add(view.buffer);
    return view;
  }

  /** Takes back the buffer of `view` if it was passed on. Does nothing for any other view. */
  finish(view: Uint8Array): void {
    // Asking a short array for its buffer would make V8 allocate one.
    if (view.length >= MIN_POOLED_BYTES && this.#passedOn.delete(view.buffer)) this.give(view);
  }

  /** Discards all buffers that are not lent out. */
  empty(): void {
    while (this.#free.length !== 0) this.#discardOldest();
  }

  #remove(at: number): Uint8Array<ArrayBuffer> {
    const [buffer] = this.#free.splice(at, 1);
    this.#freeBytes -= buffer!.length;
    if (at < this.#unused) this.#unused--;
    return buffer!;
  }

  #discardOldest(): void {
    const { buffer } = this.#remove(0);
    this.#options.discard?.(buffer);
  }

  #sweepLater(): void {
    if (this.#awaitsSweep || this.#free.length === 0) return;
    this.#awaitsSweep = true;
    this.#options.afterIdle(() => {
      this.#awaitsSweep = false;
      while (this.#unused > 0) this.#discardOldest();
      this.#unused = this.#free.length;
      this.#sweepLater();
    });
  }
}

function roundedUp(bytes: number): number {
  if (bytes <= MIN_POOLED_BYTES) return MIN_POOLED_BYTES;
  const step = 2 ** (Math.floor(Math.log2(bytes)) - STEP_BITS);
  return Math.ceil(bytes / step) * step;
}
