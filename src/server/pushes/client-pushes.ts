// Tracks the sources of one client's pushes. A push must not interrupt a reply that is sent in
// parts, so it is held until that reply is complete.

import { RespWriter } from "../../codec/resp-writer.ts";
import type { Pusher } from "./pushes.ts";

const NONE: readonly Uint8Array[] = [];

export class ClientPushes {
  readonly #pushers = new Set<Pusher>();
  /** Each returns the bytes that a source holds back until the client reads. */
  #queues: Set<() => number> | undefined;
  #held: Uint8Array[] = [];
  /** The bytes of pushes that are being held. */
  heldBytes = 0;

  /** The number of sources of pushes. */
  get count(): number {
    return this.#pushers.size;
  }

  /** The memory of all pushes that have not been written, including those at their sources. */
  get memoryBytes(): number {
    let bytes = this.heldBytes;
    for (const size of this.#queues ?? []) bytes += size();
    return bytes;
  }

  addQueue(size: () => number): () => void {
    this.#queues ??= new Set();
    this.#queues.add(size);
    return () => this.#queues!.delete(size);
  }

  add(pusher: Pusher): () => void {
    this.#pushers.add(pusher);
    return () => this.#pushers.delete(pusher);
  }

  drained(): void {
    for (const pusher of [...this.#pushers]) pusher.drained();
  }

  closed(): void {
    this.#held = [];
    for (const pusher of [...this.#pushers]) pusher.closed();
    this.#pushers.clear();
  }

  /** Encodes a push and holds it until take(). */
  hold(protocol: 2 | 3, write: (push: RespWriter) => void): void {
    const writer = new RespWriter();
    writer.protocol = protocol;
    write(writer);
    this.holdBytes(writer.view());
  }

  /** Holds an already encoded push. The caller must not modify `bytes` afterwards. */
  holdBytes(bytes: Uint8Array): void {
    this.#held.push(bytes);
    this.heldBytes += bytes.length;
  }

  /** Removes and returns the held pushes, in order. */
  take(): readonly Uint8Array[] {
    const held = this.#held;
    if (held.length === 0) return NONE;
    this.#held = [];
    this.heldBytes = 0;
    return held;
  }
}
