// Holds back client replies that wait for acknowledgements. This is the TypeScript interface of the
// kernel's reply streams.

import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { Retry } from "./host-quorums.ts";

/**
 * Sends the replies that have been released. `connection` is the address of the client's connection
 * in kernel memory.
 */
export interface ReplySink {
  /** The bytes are valid only during the call. */
  release(connection: number, bytes: Uint8Array): void;
  /** Called when no reply of the connection is waiting any longer. */
  released(connection: number): void;
}

/**
 * The size of the buffer through which the host's replies enter a stream, and in which released
 * replies are collected.
 */
const AREA_PAGES = 4;
const AREA_BYTES = AREA_PAGES * 65536;

export class ReplyGates {
  readonly #store: EmbeddedStore;
  readonly #area: number;
  readonly #sinks: ReplySink[] = [];
  /** The callers of settled(), by connection. */
  readonly #waiters = new Map<number, (() => void)[]>();

  constructor(store: EmbeddedStore) {
    this.#store = store;
    this.#area = store.kernel.takePages(AREA_PAGES, 1) >>> 0;
    if (this.#area === 0) throw store.outOfMemory();
  }

  /**
   * Registers a sink. Every sink receives all released replies, and sends those of its own
   * connections.
   */
  onRelease(sink: ReplySink): void {
    this.#sinks.push(sink);
  }

  /**
   * Returns true if replies of a connection are waiting, so that further replies must be queued
   * after them.
   */
  isGated(connection: number): boolean {
    return this.#store.kernel.connectionGated(connection) !== 0;
  }

  /** Resolves when no reply of a connection is waiting, or when the connection has closed. */
  settled(connection: number): Promise<void> {
    if (!this.isGated(connection)) return Promise.resolve();
    return new Promise((resolve) => {
      const waiters = this.#waiters.get(connection);
      if (waiters === undefined) this.#waiters.set(connection, [resolve]);
      else waiters.push(resolve);
    });
  }

  /** Resolves the pending settled() calls of a connection. */
  forget(connection: number): void {
    const waiters = this.#waiters.get(connection);
    if (waiters === undefined) return;
    this.#waiters.delete(connection);
    for (const resolve of waiters) resolve();
  }

  /** Returns the number of reply bytes that are waiting for a connection. */
  waitingBytes(connection: number): number {
    return this.#store.kernel.streamBytes(connection) >>> 0;
  }

  /**
   * Queues reply bytes after those that are waiting. Throws OutOfMemory if the kernel has no free
   * memory for them.
   */
  append(connection: number, bytes: Uint8Array): void {
    const { kernel, memory } = this.#store;
    if (bytes.buffer === memory.bytes.buffer) {
      this.#append(connection, bytes.byteOffset, bytes.length);
      return;
    }
    for (let at = 0; at < bytes.length; at += AREA_BYTES) {
      const piece = bytes.subarray(at, at + AREA_BYTES);
      memory.bytes.set(piece, this.#area);
      this.#append(connection, this.#area, piece.length);
    }
    kernel.hostMaintain();
  }

  /**
   * Supplies the reply for a slot that the kernel handed to the host. Does nothing if the slot no
   * longer waits.
   */
  fulfil({ slot, ticket }: Pick<Retry, "slot" | "ticket">, reply: Uint8Array): void {
    const { kernel, memory } = this.#store;
    const key = reply.length <= AREA_BYTES ? this.#area : this.#store.place(reply).pointer;
    if (key === this.#area) memory.bytes.set(reply, key);
    kernel.slotFulfil(slot, ticket, key, reply.length);
  }

  /**
   * Sends all replies that no longer have to wait. Call it after the frames of the turn have been
   * sent.
   */
  release(): void {
    const { kernel, memory } = this.#store;
    for (;;) {
      const connection = kernel.nextReady() >>> 0;
      if (connection === 0) return;
      for (;;) {
        const length = kernel.streamTake(connection, this.#area, AREA_BYTES) >>> 0;
        if (length === 0) break;
        const bytes = memory.bytes.subarray(this.#area, this.#area + length);
        for (const sink of this.#sinks) sink.release(connection, bytes);
        if (length < AREA_BYTES) break;
      }
      if (this.isGated(connection)) continue;
      for (const sink of this.#sinks) sink.released(connection);
      this.forget(connection);
    }
  }

  #append(connection: number, pointer: number, length: number): void {
    if (this.#store.kernel.streamAppend(connection, pointer, length) === 0) {
      throw this.#store.outOfMemory();
    }
  }
}
