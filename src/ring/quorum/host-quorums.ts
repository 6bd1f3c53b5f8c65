// Tracks the host's quorum operations. Each has a slot in the kernel, which reports its decision as
// an event with the slot's tag.

import type { QuorumOutcome } from "../../cluster/ring-api.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { EVENT, EVENT_KIND } from "../../store/kernel/kernel-ring.ts";

/** A client command that the kernel started and the host must run again. */
export interface Retry {
  /** The number of the slot that waits for the reply. */
  readonly slot: number;
  /** Identifies this retry, because slot numbers are reused. */
  readonly ticket: number;
  /**
   * The address of the client's connection in kernel memory, or 0 if the client has disconnected.
   */
  readonly connection: number;
  /** The database in which the command runs. */
  readonly database: number;
  /** The command as it was received: a RESP array or an inline command. */
  readonly request: Uint8Array;
}

export class HostQuorums {
  readonly #store: EmbeddedStore;
  readonly #waiting = new Map<number, (outcome: QuorumOutcome) => void>();
  #nextTag = 1;

  constructor(store: EmbeddedStore) {
    this.#store = store;
  }

  /** Returns a tag for a new slot, and a promise of the slot's outcome. */
  open(): { readonly tag: number; readonly outcome: Promise<QuorumOutcome> } {
    const tag = this.#nextTag;
    this.#nextTag = this.#nextTag === MAX_TAG ? 1 : this.#nextTag + 1;
    const outcome = new Promise<QuorumOutcome>((resolve) => this.#waiting.set(tag, resolve));
    return { tag, outcome };
  }

  /** Releases a tag under which nothing was sent. */
  drop(tag: number): void {
    this.#waiting.delete(tag);
  }

  /** Handles the kernel's pending events, and returns the commands to run again. */
  takeEvents(): Retry[] {
    const { kernel, memory } = this.#store;
    const retries: Retry[] = [];
    for (;;) {
      const at = kernel.nextEvent() >>> 2;
      if (at === 0) return retries;
      const field = (index: number): number => memory.words[at + index]!;
      const kind = field(EVENT.kind);
      if (kind === EVENT_KIND.retry) {
        const start = field(EVENT.bytes);
        retries.push({
          slot: field(EVENT.slot),
          ticket: field(EVENT.ticket),
          connection: field(EVENT.connection),
          database: field(EVENT.tag),
          request: memory.bytes.slice(start, start + field(EVENT.length)),
        });
        continue;
      }
      const tag = field(EVENT.tag);
      const resolve = this.#waiting.get(tag);
      this.#waiting.delete(tag);
      resolve?.({
        ok: kind === EVENT_KIND.decided,
        got: field(EVENT.got),
        need: field(EVENT.need),
        stale: field(EVENT.stale) !== 0,
        mayBeHeld: field(EVENT.mayBeHeld) !== 0,
      });
    }
  }

  /** The number of pending operations. */
  get size(): number {
    return this.#waiting.size;
  }
}

const MAX_TAG = 0x7fffffff;
