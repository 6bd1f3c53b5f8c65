// The pushes of one client, and who sends them. None may come within a reply that is sent in parts: it waits until that is whole.

import { RespWriter } from "../../codec/resp-writer.ts";
import type { Pusher } from "./pushes.ts";

const NONE: readonly Uint8Array[] = [];

export class ClientPushes {
  readonly #pushers = new Set<Pusher>();
  #held: Uint8Array[] = [];
  /** Bytes that wait for the end of a reply. */
  heldBytes = 0;

  /** Whether the client is sent what it does not ask for each time. */
  get isExpected(): boolean {
    return this.#pushers.size > 0;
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

  /** Keeps a push until take(). */
  hold(protocol: 2 | 3, write: (push: RespWriter) => void): void {
    const writer = new RespWriter();
    writer.protocol = protocol;
    write(writer);
    this.holdBytes(writer.view());
  }

  /** The same with one that is written already, and stays as it is. */
  holdBytes(bytes: Uint8Array): void {
    this.#held.push(bytes);
    this.heldBytes += bytes.length;
  }

  /** Those that were kept, in their order. */
  take(): readonly Uint8Array[] {
    const held = this.#held;
    if (held.length === 0) return NONE;
    this.#held = [];
    this.heldBytes = 0;
    return held;
  }
}
