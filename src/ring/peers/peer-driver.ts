// Feeds what comes over links to the kernel: keeps frames that came in part, and hands on those
// that the kernel leaves to the host.

import { GrowingBytes } from "../../base/growing-bytes.ts";
import { FRAME_BYTES, frameLength } from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { CONTEXT, type KernelExports } from "../../store/kernel/kernel.ts";
import { PEER_STATUS } from "../../store/kernel/kernel-ring.ts";
import type { KernelMemory } from "../../store/kernel/memory.ts";

/** Who takes what the kernel does not. */
export interface PeerFrames {
  /** The kernel is about to run what has come; left out: that is no news. */
  begin?(): void;
  /**
   * Whether the frame at `at` is one for the host, which it needs only until frame() returns; left
   * out: none is.
   */
  isBrief?(bytes: Uint8Array, at: number): boolean;
  /**
   * A frame for the host, a copy of its own unless it is brief. A data request must be answered
   * before this returns.
   */
  frame(link: number, frame: Uint8Array): void;
  /** The outbox of a link is full: send it. */
  flushLink(link: number): void;
}

/** What came of a link and is no whole frame yet, in memory that is used again. */
interface Part {
  readonly bytes: GrowingBytes;
  /** How many there must be before it is worth looking at. */
  needed: number;
}

/** Memory that is kept for the parts of each link, in bytes. */
const MAX_KEPT_BYTES = 1024 * 1024;

export class PeerDriver {
  readonly #store: EmbeddedStore;
  readonly #kernel: KernelExports;
  readonly #memory: KernelMemory;
  readonly #frames: PeerFrames;
  /** Address of the context, and the same in words. */
  readonly #context: number;
  readonly #fields: number;
  readonly #parts = new Map<number, Part>();

  constructor(store: EmbeddedStore, frames: PeerFrames) {
    this.#store = store;
    this.#kernel = store.kernel;
    this.#memory = store.memory;
    this.#frames = frames;
    this.#context = store.kernel.contextOpen() >>> 0;
    if (this.#context === 0) throw store.outOfMemory();
    this.#fields = this.#context >>> 2;
  }

  /**
   * Takes bytes that came over a link, cut anywhere. False: they are no frames, and the link must
   * close. Throws OutOfMemory when linear memory cannot take a frame; nothing of it has been done
   * then.
   */
  feed(link: number, bytes: Uint8Array): boolean {
    const part = this.#parts.get(link);
    if (part === undefined || part.bytes.length === 0) return this.#take(link, bytes);
    part.bytes.add(bytes);
    if (part.bytes.length < part.needed) return true;
    const { taken } = part.bytes;
    if (taken.length > MAX_KEPT_BYTES) this.#parts.delete(link);
    // What is left of it is copied to the beginning.
    part.bytes.length = 0;
    return this.#take(link, taken);
  }

  /** Forgets what came in part over a link that is gone. */
  forget(link: number): void {
    this.#parts.delete(link);
  }

  /** Bytes of frames that are not whole yet, of all links. */
  get pendingBytes(): number {
    let bytes = 0;
    for (const part of this.#parts.values()) bytes += part.bytes.length;
    return bytes;
  }

  /**
   * Hands brief frames on by itself, as long as no other one comes before them: the kernel would
   * only copy them.
   */
  #take(link: number, bytes: Uint8Array): boolean {
    const frames = this.#frames;
    let at = 0;
    while (at < bytes.length && frames.isBrief?.(bytes, at) === true) {
      const length = frameLength(bytes, at);
      if (length < FRAME_BYTES.request || length > MAX_KEPT_BYTES) break;
      if (length > bytes.length - at) {
        this.#keep(link, bytes.subarray(at), length);
        return true;
      }
      frames.frame(link, length === bytes.length ? bytes : bytes.subarray(at, at + length));
      at += length;
    }
    return at === bytes.length || this.#run(link, at === 0 ? bytes : bytes.subarray(at));
  }

  #run(link: number, bytes: Uint8Array): boolean {
    this.#frames.begin?.();
    const total = bytes.length;
    const input = this.#kernel.inputReserve(this.#context, total) >>> 0;
    if (input === 0) throw this.#store.outOfMemory();
    this.#memory.bytes.set(bytes, input);
    let status = this.#kernel.peerFeed(this.#context, link, input, total);
    for (;;) {
      if (status === PEER_STATUS.host) this.#handOn(link);
      else if (status === PEER_STATUS.outboxFull) this.#frames.flushLink(this.#field(CONTEXT.argc));
      else break;
      status = this.#kernel.peerResume(this.#context);
    }
    if (status === PEER_STATUS.broken) return false;
    const consumed = this.#field(CONTEXT.consumed);
    const left = input + total - consumed;
    if (left === 0) return true;
    const rest = this.#memory.bytes.subarray(consumed, consumed + left);
    this.#keep(link, rest, left + this.#field(CONTEXT.wanted));
    return true;
  }

  #handOn(link: number): void {
    const start = this.#field(CONTEXT.large);
    const length = this.#field(CONTEXT.largeLength);
    const frame = this.#memory.bytes.subarray(start, start + length);
    // The memory of the kernel may move meanwhile.
    this.#frames.frame(link, frame.slice());
  }

  /** Keeps the beginning of a frame until there are `needed` bytes. */
  #keep(link: number, bytes: Uint8Array, needed: number): void {
    let part = this.#parts.get(link);
    if (part === undefined) {
      part = { bytes: new GrowingBytes(bytes.length), needed: 0 };
      this.#parts.set(link, part);
    }
    part.bytes.add(bytes);
    part.needed = needed;
  }

  #field(index: number): number {
    return this.#memory.words[this.#fields + index]!;
  }
}
