/**
 * Merges the Pub/Sub messages of two nodes while a subscriber moves. The subscriptions overlap for a
 * short time, so that no message falls between them. Messages have no IDs, so the second copy of a
 * message is recognized by its content. The client's input waits, so both nodes send only pushes.
 */
import { latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import { ReplyCounter } from "../../codec/reply-counter.ts";

export class MessageOverlap {
  readonly #deliver: (message: Uint8Array) => void;
  readonly #old = new MessageCutter();
  readonly #new = new MessageCutter();
  /** How often the old node has delivered each message that the new node may repeat. */
  readonly #delivered = new Map<string, number>();
  #deliveredBytes = 0;
  /** The messages of the new node. Undefined once that node has taken over. */
  #held: Uint8Array[] | undefined = [];

  constructor(deliver: (message: Uint8Array) => void) {
    this.#deliver = deliver;
  }

  /** True if the old subscription must end, because the overlap uses too much memory. */
  get isFull(): boolean {
    return this.#deliveredBytes > MAX_REMEMBERED_BYTES;
  }

  fromOld(bytes: Uint8Array): void {
    for (const message of this.#old.cut(bytes)) {
      const key = latin1(message);
      this.#delivered.set(key, (this.#delivered.get(key) ?? 0) + 1);
      this.#deliveredBytes += message.length;
      this.#deliver(message);
    }
  }

  fromNew(bytes: Uint8Array): void {
    for (const message of this.#new.cut(bytes)) {
      if (this.#held === undefined) this.#deliverUnlessRepeated(message);
      else this.#held.push(message);
    }
  }

  /** Call it when the old subscription has ended. */
  takeOver(): void {
    for (const message of this.#held ?? []) this.#deliverUnlessRepeated(message);
    this.#held = undefined;
  }

  /** Delivers the start of an incomplete message. The caller passes on all further bytes itself. */
  finish(): void {
    if (this.#new.parts.length !== 0) this.#deliver(concat(this.#new.parts));
  }

  #deliverUnlessRepeated(message: Uint8Array): void {
    const key = latin1(message);
    const count = this.#delivered.get(key) ?? 0;
    if (count === 0) this.#deliver(message);
    else this.#delivered.set(key, count - 1);
  }
}

const MAX_REMEMBERED_BYTES = 32 * 1024 * 1024;

/** Splits a stream into pushes. Besides strings, they can have integers, nulls and nested arrays. */
class MessageCutter {
  /** The bytes of an incomplete message. */
  readonly parts: Uint8Array[] = [];
  readonly #counter = new ReplyCounter();

  *cut(chunk: Uint8Array): Generator<Uint8Array> {
    const counter = this.#counter;
    for (let at = 0; at < chunk.length;) {
      const end = counter.advance(chunk, at, counter.count + 1);
      this.parts.push(new Uint8Array(chunk.subarray(at, end)));
      at = end;
      if (!counter.isWithinReply) yield concat(this.parts.splice(0));
    }
  }
}
