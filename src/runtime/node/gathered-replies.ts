/**
 * Replies to pipelines that leave together, at the end of the turn. A client that is quicker than the node falls asleep after each reply, and waking
 * it takes the node a tenth to a fifth of its time. Single commands, and the first pipeline of a turn, are answered at once.
 */
import { afterTurn } from "./after-turn.ts";

/** Whose replies they are. */
export interface ReplySender {
  /** Sends bytes, which are the caller's again when this returns. */
  send(bytes: Uint8Array): void;
}

/** Bytes of a chunk from which on it counts as a pipeline. */
const PIPELINE_BYTES = 256;
/** How many replies wait at most, and bytes of each: a longer one costs more to copy than to send alone. */
const MAX_REPLIES = 32;
const MAX_REPLY_BYTES = 4096;

export class GatheredReplies {
  readonly #bytes = new Uint8Array(MAX_REPLIES * MAX_REPLY_BYTES);
  #filled = 0;
  #waiting: { readonly sender: ReplySender; readonly bytes: Uint8Array }[] = [];
  /** Who has sent the last pipeline, and whose is being run now if its replies wait. */
  #last: ReplySender | undefined;
  #gathered: ReplySender | undefined;
  #awaitsEnd = false;

  /** A chunk of a client is about to be run. */
  begin(sender: ReplySender, length: number): void {
    this.#gathered = undefined;
    if (length < PIPELINE_BYTES) return;
    if (this.#awaitsEnd) this.#gathered = sender;
    else if (sender !== this.#last) {
      this.#awaitsEnd = true;
      afterTurn(this.#endTurn);
    }
    this.#last = sender;
  }

  /** Keeps a copy of a reply. False: the caller has to send it, and all of its own that waited is sent. */
  keep(sender: ReplySender, bytes: Uint8Array): boolean {
    if (sender !== this.#gathered || bytes.length > MAX_REPLY_BYTES) {
      this.sendAllOf(sender);
      return false;
    }
    const at = this.#filled;
    this.#filled += bytes.length;
    this.#bytes.set(bytes, at);
    this.#waiting.push({ sender, bytes: this.#bytes.subarray(at, this.#filled) });
    if (this.#waiting.length === MAX_REPLIES) this.#sendAll();
    return true;
  }

  /** Nothing of a sender waits when this returns. */
  sendAllOf(sender: ReplySender): void {
    for (const one of this.#waiting) {
      if (one.sender !== sender) continue;
      this.#sendAll();
      return;
    }
  }

  readonly #endTurn = (): void => {
    this.#awaitsEnd = false;
    this.#gathered = undefined;
    this.#sendAll();
  };

  #sendAll(): void {
    const waiting = this.#waiting;
    if (waiting.length === 0) return;
    this.#waiting = [];
    this.#filled = 0;
    for (const { sender, bytes } of waiting) sender.send(bytes);
  }
}
