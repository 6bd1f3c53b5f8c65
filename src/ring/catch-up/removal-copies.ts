/**
 * Copies the removals of the other replicas to a member of a cache that has no memory to catch up.
 * The member then needs none of their tombstones, and freeing those provides the memory for the rest.
 */
import { RingletError } from "../../base/errors.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Peers } from "../../cluster/peers/peers.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import type { LinkSession } from "../../link/link.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { applyRemovals } from "../../store/replication/removals.ts";
import type { Copies } from "./copies.ts";
import { movingRequest } from "./moving-request.ts";

export interface RemovalCopiesParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly store: EmbeddedStore;
  readonly peers: Peers;
  readonly copies: Pick<Copies, "read">;
  /** Returns the members that share a range with this node. */
  partners(): readonly Member[];
}

/** A round reads all records. The pause after it is a multiple of its duration, with a minimum in ms. */
const PAUSE_FACTOR = 4;
const MIN_PAUSE_MS = 1000;
/** The wait for the stamps of all connected peers, in ms, so that one round covers them all. */
const GATHER_MS = 3000;

export class RemovalCopies {
  readonly #parts: RemovalCopiesParts;
  /** The stamps that the next round will cover, and those that the earlier rounds have covered. */
  readonly #wanted = new Map<number, { session: LinkSession; stamp: bigint }>();
  readonly #covered = new WeakMap<LinkSession, bigint>();
  /** These times are in ms of Runtime.monotonic(). */
  #wantedAt: number | undefined;
  #pausedUntil = 0;

  constructor(parts: RemovalCopiesParts) {
    this.#parts = parts;
  }

  /**
   * Takes the stamp up to which a peer has sent its writes, and starts a round if one is due. Returns
   * the stamp up to which this node has applied the removals of that peer.
   */
  cover(session: LinkSession, stamp: bigint): bigint {
    const { runtime, peers, store } = this.#parts;
    const covered = this.#covered.get(session) ?? 0n;
    this.#wanted.set(session.link, { session, stamp });
    if (stamp <= covered || store.refusal !== undefined) return covered;
    const now = runtime.monotonic();
    this.#wantedAt ??= now;
    const isGathered = this.#wanted.size >= peers.open.length || now >= this.#wantedAt + GATHER_MS;
    if (isGathered && now >= this.#pausedUntil) void this.#copy();
    return covered;
  }

  async #copy(): Promise<void> {
    const { runtime, store, peers, copies, partners } = this.#parts;
    const startedAt = runtime.monotonic();
    const wanted = [...this.#wanted.values()];
    this.#wanted.clear();
    this.#wantedAt = undefined;
    this.#pausedUntil = Number.POSITIVE_INFINITY;
    let isComplete = true;
    try {
      for (const from of partners().filter(({ index }) => peers.of(index)?.session)) {
        await copies.read(from, movingRequest(undefined, "removals"), (frames) => {
          if (!applyRemovals(store, frames)) isComplete = false;
        });
      }
      if (isComplete) for (const { session, stamp } of wanted) this.#covered.set(session, stamp);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      isComplete = false;
    }
    const now = runtime.monotonic();
    // A failed round may have spent its time waiting for a member that had stopped.
    const workMs = isComplete ? now - startedAt : 0;
    this.#pausedUntil = now + Math.max(MIN_PAUSE_MS, PAUSE_FACTOR * workMs);
  }
}
