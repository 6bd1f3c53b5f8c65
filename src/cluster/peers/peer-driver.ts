// Passes the bytes received on links to the kernel. Buffers incomplete frames, and hands the frames
// that the kernel does not handle to the host.

import { MIN_POOLED_BYTES } from "../../base/buffer-pool.ts";
import { GrowingBytes } from "../../base/growing-bytes.ts";
import { FRAME_AT } from "../../base/layouts/frames.ts";
import { u32At } from "../../base/little-endian.ts";
import { FRAME, FRAME_BYTES } from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { CONTEXT, type KernelExports } from "../../store/kernel/kernel.ts";
import { PEER_STATUS } from "../../store/kernel/kernel-ring.ts";
import type { KernelMemory } from "../../store/kernel/memory.ts";

/** The host's handlers for frames that the kernel does not handle. */
export interface PeerFrames {
  /** Called before the kernel processes received bytes. */
  begin?(): void;
  /**
   * Returns true if the frame at `at` is brief: it is for the host, which needs its bytes only
   * until frame() returns. If omitted, no frame is brief.
   */
  isBrief?(bytes: Uint8Array, at: number): boolean;
  /**
   * Handles a frame for the host. The frame is a copy that the host may retain, unless it is brief
   * or a BATCH. A data request must be answered before this method returns.
   */
  frame(link: number, frame: Uint8Array): void;
  /** Sends the outbox of a link, which is full. */
  flushLink(link: number): void;
}

/** A reusable buffer for the incomplete frame at the end of a link's input. */
interface Part {
  readonly bytes: GrowingBytes;
  /** The number of bytes that the buffer must reach before it is parsed again. */
  needed: number;
}

/** The largest buffer that is retained for each link, in bytes. */
const MAX_KEPT_BYTES = 1024 * 1024;
/** The most space that is reserved for a frame before its bytes have arrived. */
const MAX_RESERVED_BYTES = 64 * 1024 * 1024;

export class PeerDriver {
  readonly #store: EmbeddedStore;
  readonly #kernel: KernelExports;
  readonly #memory: KernelMemory;
  readonly #frames: PeerFrames;
  /** The address of the kernel context in bytes. `#fields` is the same address in 32-bit words. */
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
   * Processes bytes from a link, which may be split at any position. Returns false if they are not
   * valid frames, in which case the link must be closed. Throws OutOfMemory if a frame does not fit
   * in linear memory. That frame has no effect.
   */
  feed(link: number, bytes: Uint8Array): boolean {
    const part = this.#parts.get(link);
    if (part === undefined || part.bytes.length === 0) return this.#take(link, bytes);
    part.bytes.add(bytes);
    if (part.bytes.length < part.needed) return true;
    const { taken } = part.bytes;
    // Any remaining bytes are copied back to the start of a short buffer, or to a new buffer.
    const isLong = part.bytes.isLong || taken.length > MAX_KEPT_BYTES;
    if (isLong) this.#parts.delete(link);
    part.bytes.length = 0;
    const isValid = this.#take(link, taken);
    if (isLong) part.bytes.release();
    return isValid;
  }

  /** Discards the incomplete frame of a closed link. */
  forget(link: number): void {
    this.#parts.delete(link);
  }

  /** Returns the length of the frame of which a link has delivered only the start, or 0. */
  awaitedBytes(link: number): number {
    const part = this.#parts.get(link);
    return part === undefined || part.bytes.length === 0 ? 0 : part.needed;
  }

  /** The total size of the incomplete frames of all links, in bytes. */
  get pendingBytes(): number {
    let bytes = 0;
    for (const part of this.#parts.values()) bytes += part.bytes.length;
    return bytes;
  }

  /**
   * Passes leading brief frames directly to the host, because the kernel would only copy them.
   * Passes the rest to the kernel.
   */
  #take(link: number, bytes: Uint8Array): boolean {
    const frames = this.#frames;
    let at = 0;
    while (at < bytes.length && frames.isBrief?.(bytes, at) === true) {
      const length = u32At(bytes, at);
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
    // Copy the frame, because the kernel's memory may grow while the host handles it.
    const isBorrowed =
      length >= MIN_POOLED_BYTES &&
      (frame[FRAME_AT.type] === FRAME.batch || this.#frames.isBrief?.(frame, 0) === true);
    const pool = isBorrowed ? this.#store.buffers : undefined;
    const copy = pool?.copy(frame) ?? frame.slice();
    this.#frames.frame(link, copy);
    pool?.give(copy);
  }

  /** Buffers the start of a frame until `needed` bytes have arrived. */
  #keep(link: number, bytes: Uint8Array, needed: number): void {
    let part = this.#parts.get(link);
    if (part === undefined) {
      part = { bytes: new GrowingBytes(0, undefined, this.#store.buffers), needed: 0 };
      this.#parts.set(link, part);
    }
    if (this.#store.buffers !== undefined) part.bytes.reserve(Math.min(needed, MAX_RESERVED_BYTES));
    part.bytes.add(bytes);
    part.needed = needed;
  }

  #field(index: number): number {
    return this.#memory.words[this.#fields + index]!;
  }
}
