// The replies of a client whose commands run at once, which leave in the order of the requests.

import { concat } from "../../codec/concat.ts";

/** The place of a reply. */
export interface ReplySlot {
  reply: Uint8Array | undefined;
  /** The client has asked for none. */
  readonly isSilent: boolean;
}

export interface RingRepliesParts {
  /** Sends the client replies that need not wait. */
  readonly send: (replies: Uint8Array) => void;
  /** Calls a task later in this turn. */
  readonly later: (task: () => void) => void;
  /** Whether the client gets no reply to the command that begins now (CLIENT REPLY). */
  readonly takeSilence: () => boolean;
}

const NOTHING = new Uint8Array(0);

export class RingReplies {
  readonly #parts: RingRepliesParts;
  /** In the order of the requests; those at the beginning leave when they have their reply. */
  #slots: ReplySlot[] = [];
  #isScheduled = false;

  constructor(parts: RingRepliesParts) {
    this.#parts = parts;
  }

  /** Requests whose replies have not left. */
  get outstanding(): number {
    return this.#slots.length;
  }

  /** A place behind all others. */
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
