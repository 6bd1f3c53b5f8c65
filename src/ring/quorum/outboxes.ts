/**
 * Sends each link's outbox in a single write, and inserts the host's frames among the kernel's in
 * the right order.
 */

import type { Peer, Peers } from "../../cluster/peers/peers.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { LINK, LINK_FLAG, NO_SLOT } from "../../store/kernel/kernel-ring.ts";
import type { HeldBack } from "./backpressure.ts";
import { liveForm } from "./short-writes.ts";

export interface OutboxesParts {
  readonly store: EmbeddedStore;
  readonly peers: Peers;
  readonly heldBack: HeldBack;
  /** Schedules a flush at the end of this turn of the event loop. */
  touch(): void;
}

/** A longer frame cannot fit into an outbox, so it is not copied into the kernel. */
const MAX_PLACED_BYTES = 256 * 1024;

export class Outboxes {
  readonly #parts: OutboxesParts;

  constructor(parts: OutboxesParts) {
    this.#parts = parts;
  }

  /** Sends the outboxes of all peers now. */
  flushAll(): void {
    for (const peer of this.#parts.peers.open) this.flush(peer);
  }

  /**
   * Like flushAll(), but skips idle links, which are healthy and have nothing queued. Most
   * turns of the event loop write to one link at most.
   */
  flushBusy(): void {
    for (const peer of this.#parts.peers.open) if (!this.#isIdle(peer)) this.flush(peer);
  }

  #isIdle({ member, session }: Peer): boolean {
    const { kernel, memory } = this.#parts.store;
    const address = kernel.linkAddress(member.index) >>> 2;
    const { words } = memory;
    return (
      words[address + LINK.flags] === LINK_FLAG.up &&
      words[address + LINK.outLength] === 0 &&
      words[address + LINK.acks] === 0 &&
      session?.bufferedBytes === 0
    );
  }

  /** Sends a peer's outbox now. */
  flush(peer: Peer): void {
    const { heldBack, store } = this.#parts;
    const { kernel, memory } = store;
    const { session, member } = peer;
    const link = member.index;
    if (session === undefined) return;
    heldBack.sending(session);
    const length = kernel.linkSeal(link) >>> 0;
    if (length !== 0) {
      const address = kernel.linkAddress(link) >>> 2;
      const outbox = memory.words[address + LINK.outbox]!;
      session.send(memory.bytes.subarray(outbox, outbox + length));
      kernel.linkFlushed(link);
    }
    if (peer.session === undefined) return;
    if ((heldBack.settle(session) & LINK_FLAG.overflow) !== 0) session.close("overflow");
  }

  /** Calls flush() for a link number, unless the link is idle. */
  flushLink(link: number): void {
    const peer = this.#parts.peers.of(link);
    if (peer !== undefined && !this.#isIdle(peer)) this.flush(peer);
  }

  /**
   * Queues a data request for a link, and has `slot` wait for its answer. Returns false if the
   * request was not sent. It is then stored as a hint, or the member is told later that it has
   * missed the write.
   */
  post(link: number, frame: Uint8Array, slot: number = NO_SLOT): boolean {
    const isSent = this.#append(link, liveForm(frame, this.#parts.store), slot);
    if (!isSent) this.#parts.heldBack.miss(link, frame);
    return isSent;
  }

  /**
   * Queues a repair. A repair that cannot be sent is dropped, because the original loss is already
   * recorded and the next read repairs the key again.
   */
  repair(link: number, frame: Uint8Array): void {
    this.#append(link, frame, NO_SLOT);
  }

  /** Sends an answer that is longer than an outbox, after the queued frames. */
  sendAnswer(link: number, frame: Uint8Array): void {
    const peer = this.#parts.peers.of(link);
    if (peer === undefined) return;
    this.flush(peer);
    peer.session?.send(frame);
  }

  #append(link: number, frame: Uint8Array, slot: number): boolean {
    const { store, peers } = this.#parts;
    const peer = peers.of(link);
    if (peer?.session === undefined) return false;
    this.#parts.touch();
    const { kernel } = store;
    if (frame.length > MAX_PLACED_BYTES) this.flush(peer);
    else {
      const { pointer, length } = store.place(frame);
      if (kernel.linkRequest(link, pointer, length, slot) !== 0) return true;
      this.flush(peer);
      if (kernel.linkRequest(link, pointer, length, slot) !== 0) return true;
    }
    // The frame bypasses the outbox, so the kernel only records that an answer is expected.
    if (kernel.linkRequest(link, 0, 0, slot) === 0) return false;
    peer.session?.send(frame);
    return true;
  }
}
