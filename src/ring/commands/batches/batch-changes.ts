// Collects what a batch writes, in one buffer that is reused for the next batch.

import type { BufferPool } from "../../../base/buffer-pool.ts";
import { GrowingBytes } from "../../../base/growing-bytes.ts";

/** The largest buffer that is retained, in bytes. */
const MAX_RETAINED_BYTES = 512 * 1024;

export class BatchChanges {
  #frames: GrowingBytes;
  readonly #pool: BufferPool | undefined;
  #full: Uint8Array[] = [];
  readonly #maxBytes: number;

  /** Changes are joined up to `maxBytes`, the size of a BATCH frame. */
  constructor(maxBytes: number, pool?: BufferPool) {
    this.#pool = pool;
    this.#frames = this.#newBuffer();
    this.#maxBytes = maxBytes;
  }

  /** Copies the frames of a change, which replicas must apply in one step. */
  add(change: Uint8Array): void {
    const { length } = this.#frames;
    if (length !== 0 && length + change.length > this.#maxBytes) {
      this.#full.push(this.#frames.taken);
      this.#frames = this.#newBuffer();
    }
    this.#frames.add(change);
  }

  /** Removes the changes, and returns them joined. The bytes are valid until the next add() or await. */
  take(): Uint8Array[] {
    const joined = [...this.#full.splice(0), this.#frames.taken];
    if (this.#frames.isLong) this.#pool?.giveSoon(this.#frames.bytes);
    this.#frames.abandon();
    if (this.#frames.bytes.length > MAX_RETAINED_BYTES) this.#frames = this.#newBuffer();
    return joined;
  }

  #newBuffer(): GrowingBytes {
    return new GrowingBytes(undefined, undefined, this.#pool);
  }
}
