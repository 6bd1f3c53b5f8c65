/**
 * Buffers the frames of changes outside the kernel's memory. Frames can be taken only once they are
 * sealed, which happens between two transactions. The buffer is compacted, so that a key that is
 * written many times costs about one frame.
 */
import { GrowingBytes } from "../../base/growing-bytes.ts";
import { compactFrames } from "./compact-frames.ts";

/** The most bytes that are compacted together, which takes a few milliseconds. */
const WINDOW_BYTES = 2 * 1024 * 1024;

export class PendingFrames {
  /** The parts that have left the window, oldest first. */
  #sealed: Uint8Array[] = [];
  #unsealed: Uint8Array[] = [];
  #sealedBytes = 0;
  #unsealedBytes = 0;
  /** The newest frames. Those before the offset `#boundary` are sealed. */
  readonly #window = new GrowingBytes();
  #boundary = 0;

  get bytes(): number {
    return this.#sealedBytes + this.#unsealedBytes + this.#window.length;
  }

  get sealedBytes(): number {
    return this.#sealedBytes + this.#boundary;
  }

  /** Copies the whole frames from the offset `from` up to `to`. */
  add(frames: Uint8Array, from = 0, to = frames.length): void {
    const window = this.#window;
    if (window.length + to - from > WINDOW_BYTES) {
      this.#compact();
      if (window.length + to - from > WINDOW_BYTES / 2) this.#emptyWindow();
    }
    if (to - from > WINDOW_BYTES) this.#addUnsealed(frames.slice(from, to));
    else window.addRange(frames, from, to);
  }

  /** Like add(), without copying the frames. */
  adopt(frames: readonly Uint8Array[]): void {
    this.#emptyWindow();
    for (const frame of frames) this.#addUnsealed(frame);
  }

  /** Declares that the frames so far hold only whole transactions. */
  seal(): void {
    this.#boundary = this.#window.length;
    if (this.#unsealed.length === 0) return;
    this.#sealed = this.#sealed.concat(this.#unsealed.splice(0));
    this.#sealedBytes += this.#unsealedBytes;
    this.#unsealedBytes = 0;
  }

  /** Removes and returns the sealed frames. */
  take(): Uint8Array[] {
    this.#compact();
    this.#moveSealed();
    this.#sealedBytes = 0;
    return this.#sealed.splice(0);
  }

  clear(): void {
    this.#sealed = [];
    this.#unsealed = [];
    this.#sealedBytes = 0;
    this.#unsealedBytes = 0;
    this.#window.length = 0;
    this.#boundary = 0;
  }

  /** Compacts each side of the boundary by itself, because a cut may end there. */
  #compact(): void {
    const window = this.#window;
    const { bytes, length } = window;
    const sealed = compactFrames(bytes.subarray(0, this.#boundary));
    const unsealed = compactFrames(bytes.subarray(this.#boundary, length));
    bytes.copyWithin(sealed, this.#boundary, this.#boundary + unsealed);
    this.#boundary = sealed;
    window.length = sealed + unsealed;
  }

  #emptyWindow(): void {
    this.#moveSealed();
    if (this.#window.length !== 0) this.#addUnsealed(this.#window.taken.slice());
    this.#window.length = 0;
  }

  #moveSealed(): void {
    const window = this.#window;
    const boundary = this.#boundary;
    if (boundary === 0) return;
    this.#sealed.push(window.bytes.slice(0, boundary));
    this.#sealedBytes += boundary;
    window.bytes.copyWithin(0, boundary, window.length);
    window.length -= boundary;
    this.#boundary = 0;
  }

  #addUnsealed(part: Uint8Array): void {
    this.#unsealed.push(part);
    this.#unsealedBytes += part.length;
  }
}
