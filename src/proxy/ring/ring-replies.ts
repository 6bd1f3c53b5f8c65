// Sends the replies to a client's concurrently running commands in request order.

import { concat } from "../../codec/concat.ts";

/** A reserved position in the reply order. */
export interface ReplySlot {
  reply: Uint8Array | undefined;
  /** True if CLIENT REPLY suppresses this reply. */
  readonly isSilent: boolean;
}

export interface RingRepliesParts {
  /** Sends the replies that are ready to the client. */
  readonly send: (replies: Uint8Array) => void;
  /** Runs a task later in the current event loop turn. */
  readonly later: (task: () => void) => void;
  /** Returns true if CLIENT REPLY suppresses the reply to the command that is starting. */
  readonly takeSilence: () => boolean;
}

const NOTHING = new Uint8Array(0);

export class RingReplies {
  readonly #parts: RingRepliesParts;
  /** Slots in request order. Leading slots are sent as soon as they are filled. */
  #slots: ReplySlot[] = [];
  #isScheduled = false;

  constructor(parts: RingRepliesParts) {
    this.#parts = parts;
  }

  /** The number of requests whose replies have not been sent. */
  get outstanding(): number {
    return this.#slots.length;
  }

  /** Reserves a slot after all existing ones. */
  add(): ReplySlot {
    const slot: ReplySlot = { reply: undefined, isSilent: this.#parts.takeSilence() };
    this.#slots.push(slot);
    return slot;
  }

  fulfil(slot: ReplySlot, reply: Uint8Array): void {
    slot.reply = slot.isSilent ? NOTHING : reply;
    if (this.#isScheduled || this.#slots[0]?.reply === undefined) return;
    this.#isScheduled = true;
    this.#parts.later(() => {
      this.#isScheduled = false;
      this.#release();
    });
  }

  drop(): void {
    this.#slots = [];
  }

  #release(): void {
    const end = this.#slots.findIndex(({ reply }) => reply === undefined);
    const ready = this.#slots.splice(0, end === -1 ? this.#slots.length : end);
    if (ready.length !== 0) this.#parts.send(concat(ready.map(({ reply }) => reply!)));
  }
}
