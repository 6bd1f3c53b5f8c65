/**
 * Merges the Pub/Sub messages of two nodes while a subscriber moves. The subscriptions overlap for a
 * short time, so that no message falls between them. Messages have no IDs, so the second copy of a
 * message is recognized by its content. The client's input waits, so both nodes send only messages.
 */
import { latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";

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
const LINE_FEED = 10;

/** Splits a stream into messages, which are arrays or pushes of bulk strings. */
class MessageCutter {
  /** The bytes of an incomplete message. */
  parts: Uint8Array[] = [];
  #missingBytes = 0;

  *cut(chunk: Uint8Array): Generator<Uint8Array> {
    this.parts.push(new Uint8Array(chunk));
    this.#missingBytes -= chunk.length;
    if (this.#missingBytes > 0) return;
    let rest = concat(this.parts);
    for (let length = lengthOf(rest); length <= rest.length; length = lengthOf(rest)) {
      yield rest.subarray(0, length);
      rest = rest.subarray(length);
    }
    this.parts = rest.length === 0 ? [] : [rest];
    this.#missingBytes = lengthOf(rest) - rest.length;
  }
}

/** Returns the length of the first message, or a lower bound beyond `bytes` if it is incomplete. */
function lengthOf(bytes: Uint8Array): number {
  let at = 0;
  for (let headers = 1; headers > 0; headers--) {
    const end = bytes.indexOf(LINE_FEED, at);
    if (end < 0) return Math.max(at, bytes.length) + 1;
    const number = Number(latin1(bytes.subarray(at + 1, end))) || 0;
    if (at === 0) headers += number;
    at = end + 1 + (at === 0 ? 0 : number + 2);
  }
  return at;
}
