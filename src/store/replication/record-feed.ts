/**
 * Applies sequences of WRITE frames that need no response: hints, and the pages of range copies.
 * The kernel applies them by stamp, as fast as frames from a link. Frames that the kernel hands
 * back are applied by the host.
 */
import { decodeWrite } from "../../link/frame.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { CONTEXT } from "../kernel/kernel.ts";
import { NO_LINK, PEER_STATUS } from "../kernel/kernel-ring.ts";
import { applyFrame } from "./apply.ts";

export class RecordFeed {
  readonly #store: EmbeddedStore;
  readonly #refused: (stamp: bigint) => void;
  /** The dedicated kernel context from which the frames are read, opened on first use. */
  #context = 0;

  /**
   * `refused` is called when the host refuses a record because of its stamp. The kernel counts its
   * own refusals in RING_COUNTER.refusedAhead.
   */
  constructor(store: EmbeddedStore, refused: (stamp: bigint) => void) {
    this.#store = store;
    this.#refused = refused;
  }

  /**
   * Applies complete frames. Afterwards, each record has been stored, superseded by a newer record,
   * or refused. Returns false on input that is not a WRITE frame, and throws OutOfMemory if memory
   * runs out. In both cases, the preceding frames have been applied.
   */
  apply(frames: Uint8Array): boolean {
    const store = this.#store;
    const { kernel, memory } = store;
    if (this.#context === 0) this.#context = kernel.contextOpen() >>> 0;
    const input = this.#context === 0 ? 0 : kernel.inputReserve(this.#context, frames.length) >>> 0;
    if (input === 0) throw store.outOfMemory();
    memory.bytes.set(frames, input);
    let status = kernel.peerFeed(this.#context, NO_LINK, input, frames.length);
    while (status === PEER_STATUS.host) {
      const start = this.#field(CONTEXT.large);
      this.#applyByHost(memory.bytes.slice(start, start + this.#field(CONTEXT.largeLength)));
      status = kernel.peerResume(this.#context);
    }
    store.afterCommand();
    if (status === PEER_STATUS.noMemory) throw store.outOfMemory();
    return status === PEER_STATUS.done && this.#field(CONTEXT.consumed) === input + frames.length;
  }

  /**
   * Like apply(), but skips the records of keys that this node neither holds nor will hold. Use it
   * for frames that may arrive after a membership change. Storing such a record would require
   * another cleanup of the lost ranges, and the next membership change would have to wait for it.
   */
  applyOwn(frames: Uint8Array): boolean {
    const { kernel } = this.#store;
    kernel.ringTakeAll(0);
    try {
      return this.apply(frames);
    } finally {
      kernel.ringTakeAll(1);
    }
  }

  #applyByHost(frame: Uint8Array): void {
    const outcome = applyFrame(this.#store, frame);
    if (outcome === "noMemory") throw this.#store.outOfMemory();
    if (outcome === "refused") this.#refused(decodeWrite(frame).stamp);
  }

  #field(index: number): number {
    return this.#store.memory.words[(this.#context >>> 2) + index]!;
  }
}
