/**
 * Numbers and queues the Pub/Sub frames for one member. A frame is retained after it has been sent,
 * so that it can be sent again on another route.
 */

/** Sent frames are retained up to this size, which exceeds the buffers of both sockets. */
const RETAINED_BYTES = 16 * 1024 * 1024;
/** The memory of a retained frame beyond its bytes. */
const FRAME_OVERHEAD_BYTES = 256;

export class FrameQueue {
  /** The number of the oldest frame that is retained. */
  oldest = 0;
  /** The number of the next frame to send. */
  cursor = 0;
  /** The number of the first frame that has never been sent. */
  firstUnsent = 0;
  /** The number that the next added frame gets. */
  end = 0;
  /** The size of the frames from `cursor` on. */
  waitingBytes = 0;
  readonly #frames = new Map<number, Uint8Array>();
  /** The size of the frames before `cursor`. */
  #sentBytes = 0;
  /** The callers of whenSent(), with the cursor that each waits for, in ascending order. */
  readonly #waiters: { readonly end: number; readonly resolve: () => void }[] = [];

  /** The frame at the cursor, or undefined if all have been sent. */
  get next(): Uint8Array | undefined {
    return this.#frames.get(this.cursor);
  }

  add(frame: Uint8Array): void {
    this.#frames.set(this.end++, frame);
    this.waitingBytes += frame.length;
  }

  /** Records that the frame at the cursor has been sent. */
  advance(): void {
    const { length } = this.next!;
    this.waitingBytes -= length;
    this.#sentBytes += length;
    this.firstUnsent = Math.max(this.firstUnsent, ++this.cursor);
    while (this.#waiters.length !== 0 && this.#waiters[0]!.end <= this.cursor) {
      this.#waiters.shift()!.resolve();
    }
  }

  /** Moves the cursor back to the oldest frame. */
  rewind(): void {
    this.cursor = this.oldest;
    this.waitingBytes += this.#sentBytes;
    this.#sentBytes = 0;
  }

  /** Discards the frames before `number`, whether or not they have been sent. */
  discardBefore(number: number): void {
    const end = Math.min(number, this.end);
    while (this.cursor < end) this.advance();
    for (; this.oldest < end; this.oldest++) {
      this.#sentBytes -= this.#frames.get(this.oldest)!.length;
      this.#frames.delete(this.oldest);
    }
  }

  /** Discards the frames that must have arrived, if the link has `bufferedBytes` unsent. */
  limitRetained(bufferedBytes: number): void {
    while (this.oldest < this.cursor) {
      const overhead = (this.cursor - this.oldest) * FRAME_OVERHEAD_BYTES;
      const laterBytes = this.#sentBytes + overhead - this.#frames.get(this.oldest)!.length;
      if (laterBytes - bufferedBytes < RETAINED_BYTES) return;
      this.discardBefore(this.oldest + 1);
    }
  }

  /** Resolves when the frames so far have been sent or discarded. Undefined if they have been. */
  whenSent(): Promise<void> | undefined {
    if (this.cursor === this.end) return undefined;
    return new Promise((resolve) => void this.#waiters.push({ end: this.end, resolve }));
  }
}
