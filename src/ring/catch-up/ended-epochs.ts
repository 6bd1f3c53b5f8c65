/**
 * Finds out which members have lost their memory, from what they say and from what others know of
 * them. What such a member has acknowledged counts no more where a request still waits for others:
 * it may have copied from those before they got it.
 *
 * Whoever serves a copy to a member has a session with it first, and tells everybody of its new
 * epoch before it acknowledges anything else. So a coordinator hears of that epoch, over the same
 * link, before any acknowledgement of a write that the copy has missed.
 */
import type { Runtime } from "../../base/runtime.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { NodeState } from "../peers/node-state.ts";
import type { Peer } from "../peers/peers.ts";
import type { RingPort } from "../ring-api.ts";

export interface EndedEpochsParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly store: EmbeddedStore;
  readonly ring: Pick<RingPort, "topology">;
}

/** Epochs of a member that are remembered: others may know none that is newer. */
const REMEMBERED = 16;

export class EndedEpochs {
  readonly #parts: EndedEpochsParts;
  /** By member. */
  readonly #epochs = new Map<number, Set<string>>();
  /** When the session with a member ended that has none, in ms of Runtime.monotonic(). */
  readonly #lostAt = new Map<number, number>();

  constructor(parts: EndedEpochsParts) {
    this.#parts = parts;
  }

  /** A session has opened, and what its hello says was heard. */
  opened({ member }: Peer): void {
    this.#lostAt.delete(member.index);
  }

  /** The session with a member is over. */
  closed({ member }: Peer): void {
    this.#lostAt.set(member.index, this.#parts.runtime.monotonic());
  }

  /**
   * A peer says how it is. Returns whether its epoch is news, which others must hear before they
   * hear anything else.
   */
  heard({ member }: Peer, { epoch, known }: NodeState): boolean {
    const { self, members } = this.#parts.ring.topology;
    for (const { index } of members) {
      const other = known[index];
      if (other !== undefined && index !== self.index && index !== member.index) {
        this.#note(index, other);
      }
    }
    return this.#note(member.index, epoch);
  }

  #note(link: number, epoch: string): boolean {
    const epochs = this.#epochs.get(link) ?? new Set();
    if (epochs.has(epoch)) return false;
    this.#epochs.set(link, epochs.add(epoch));
    // Who was unknown so far has acknowledged nothing.
    if (epochs.size > 1) this.#doubt(link);
    const [oldest] = epochs;
    if (epochs.size > REMEMBERED) epochs.delete(oldest!);
    return true;
  }

  #doubt(link: number): void {
    const { store, runtime } = this.#parts;
    const now = runtime.monotonic();
    store.kernel.ringSetClock(now);
    store.kernel.slotsDoubt(link, Math.floor(now - (this.#lostAt.get(link) ?? now)));
  }
}
