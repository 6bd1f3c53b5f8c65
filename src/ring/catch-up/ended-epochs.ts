/**
 * Detects members that have lost their data, from their own reports and from those of other
 * members. If a request is still waiting for other replicas, such a member's acknowledgement no
 * longer counts: the member may have copied from those replicas before they received the write.
 *
 * A member that serves a copy has a session with the requester first, and announces the requester's
 * new epoch to all members before it acknowledges anything else. A coordinator therefore learns of
 * the epoch, over the same link, before any acknowledgement of a write that the copy has missed.
 */
import type { Runtime } from "../../base/runtime.ts";
import type { NodeState } from "../../cluster/peers/node-state.ts";
import type { Peer } from "../../cluster/peers/peers.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";

export interface EndedEpochsParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly store: EmbeddedStore;
  readonly ring: Pick<RingPort, "topology">;
}

/** The number of epochs that are remembered per member. Other members may still report old ones. */
const REMEMBERED = 16;

export class EndedEpochs {
  readonly #parts: EndedEpochsParts;
  /** The known epochs, by member index. */
  readonly #epochs = new Map<number, Set<string>>();
  /** When each disconnected member's session closed, in ms of Runtime.monotonic(). */
  readonly #lostAt = new Map<number, number>();

  constructor(parts: EndedEpochsParts) {
    this.#parts = parts;
  }

  /** Handles a new session, after its hello has been passed to heard(). */
  opened({ member }: Peer): void {
    this.#lostAt.delete(member.index);
  }

  /** Handles the end of a session. */
  closed({ member }: Peer): void {
    this.#lostAt.set(member.index, this.#parts.runtime.monotonic());
  }

  /**
   * Handles a status report from a peer. Returns true if the peer's epoch is new, in which case it
   * must be announced to the other members before anything else.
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
    // A member that was unknown until now has acknowledged nothing.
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
