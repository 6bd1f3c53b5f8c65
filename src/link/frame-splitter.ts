/** Splits a byte stream into version 2 frames. The input may be split at any byte. */
import { RingletError } from "../base/errors.ts";
import { FRAME_BYTES, frameLength } from "./frame.ts";

export class FrameSplitter {
  readonly #maxFrameBytes: number;
  /**
   * The buffer for an incomplete frame. It is resized to the full frame once the length is known.
   */
  #part = new Uint8Array(FRAME_BYTES.header);
  #filled = 0;

  constructor(maxFrameBytes: number) {
    this.#maxFrameBytes = maxFrameBytes;
  }

  /**
   * Passes each complete frame to `take`, which can return false to stop. A frame is valid only
   * during that call. Returns the number of bytes consumed.
   *
   * Throws RingletError FRAME_TOO_LONG or BAD_FRAME, after which the stream cannot be read any
   * further.
   */
  push(bytes: Uint8Array, take: (frame: Uint8Array) => boolean): number {
    let at = 0;
    while (at < bytes.length) {
      if (this.#filled > 0 || bytes.length - at < FRAME_BYTES.header) {
        at += this.#gather(bytes.subarray(at));
        if (this.#filled < FRAME_BYTES.header || this.#filled < this.#part.length) continue;
        const frame = this.#part;
        this.#part = new Uint8Array(FRAME_BYTES.header);
        this.#filled = 0;
        if (!take(frame)) return at;
        continue;
      }
      const length = this.#lengthAt(bytes, at);
      if (length > bytes.length - at) {
        at += this.#gather(bytes.subarray(at));
        continue;
      }
      at += length;
      if (!take(bytes.subarray(at - length, at))) return at;
    }
    return at;
  }

  /** Appends bytes to the incomplete frame and returns the number of bytes used. */
  #gather(bytes: Uint8Array): number {
    let taken = 0;
    if (this.#filled < FRAME_BYTES.header) {
      taken = Math.min(FRAME_BYTES.header - this.#filled, bytes.length);
      this.#part.set(bytes.subarray(0, taken), this.#filled);
      this.#filled += taken;
      if (this.#filled < FRAME_BYTES.header) return taken;
      const whole = new Uint8Array(this.#lengthAt(this.#part, 0));
      whole.set(this.#part);
      this.#part = whole;
    }
    const rest = bytes.subarray(taken, taken + this.#part.length - this.#filled);
    this.#part.set(rest, this.#filled);
    this.#filled += rest.length;
    return taken + rest.length;
  }

  #lengthAt(bytes: Uint8Array, at: number): number {
    const length = frameLength(bytes, at);
    if (length > this.#maxFrameBytes) {
      throw new RingletError(
        "FRAME_TOO_LONG",
        `a frame has ${length} bytes, and at most ${this.#maxFrameBytes} are allowed`,
      );
    }
    return length;
  }
}
