/**
 * Has the kernel apply rows of WRITE frames by stamp, as fast as those of a link, but with nobody
 * to answer: hints, and pages of copies. What the kernel leaves to the host (hashes) is applied
 * there.
 */
import { decodeWrite } from "../../link/frame.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { CONTEXT } from "../kernel/kernel.ts";
import { NO_LINK, PEER_STATUS } from "../kernel/kernel-ring.ts";
import { applyFrame } from "./apply.ts";

export class RecordFeed {
  readonly #store: EmbeddedStore;
  readonly #refused: (stamp: bigint) => void;
  /** Where the kernel reads them from: a context of their own, made for the first. */
  #context = 0;

  /**
   * `refused`: a record was refused by the host for its stamp. Those that the kernel refuses it
   * counts (RING_COUNTER.refusedAhead).
   */
  constructor(store: EmbeddedStore, refused: (stamp: bigint) => void) {
    this.#store = store;
    this.#refused = refused;
  }

  /**
   * Applies whole frames: afterwards the store holds each record, or a newer one, or it was
   * refused. False: from somewhere on they are no row of WRITE frames; what is in front of that is
   * applied. Throws OutOfMemory, in the same way.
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

  #applyByHost(frame: Uint8Array): void {
    const outcome = applyFrame(this.#store, frame);
    if (outcome === "noMemory") throw this.#store.outOfMemory();
    if (outcome === "refused") this.#refused(decodeWrite(frame).stamp);
  }

  #field(index: number): number {
    return this.#store.memory.words[(this.#context >>> 2) + index]!;
  }
}
