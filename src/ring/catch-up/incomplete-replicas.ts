/**
 * Keeps reads away from replicas that lack writes which they could not store. Unlike a fenced
 * replica, such a replica has all that it has acknowledged. It therefore counts towards read quorums,
 * and answers alone if no complete replica is available.
 */
import type { Runtime } from "../../base/runtime.ts";
import type { Peers } from "../../cluster/peers/peers.ts";
import type { Member, ReplicaSet } from "../../cluster/placement/topology.ts";
import type { RingPort } from "../../cluster/ring-api.ts";

export interface IncompleteReplicasParts {
  readonly ring: Pick<RingPort, "topology" | "sets" | "isReadable" | "isDoubted" | "claims">;
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly peers: Peers;
  readonly catchingUp: { readonly lacksUnstored: boolean };
  /** Called when `avoidsSelf` changes. */
  changed(): void;
}

export class IncompleteReplicas {
  /** True if other replicas answer the reads of some of this node's keys. */
  avoidsSelf = false;
  readonly #parts: IncompleteReplicasParts;
  /** When a range last had only incomplete replicas, in ms of Runtime.monotonic(). */
  #reliedOnAt: number | undefined;

  constructor(parts: IncompleteReplicasParts) {
    this.#parts = parts;
  }

  /** Returns true if a member may lack writes that its memory or its disk could not store. */
  has(member: Member): boolean {
    const { ring, peers, catchingUp } = this.#parts;
    if (member === ring.topology.self) return catchingUp.lacksUnstored;
    return peers.of(member.index)?.state?.lacksUnstored === true && peers.isUp(member);
  }

  /**
   * Returns true if a member is incomplete and a complete replica can answer instead. Records the
   * time if there is no such replica.
   */
  avoids(member: Member, { local, remote }: ReplicaSet): boolean {
    // No other member can have acknowledged a write that a sole replica has refused.
    if (!this.has(member) || (local.length === 1 && remote.length === 0)) return false;
    if (local.some((one) => !this.has(one) && this.#isAvailable(one))) return true;
    this.#reliedOnAt = this.#parts.runtime.monotonic();
    return false;
  }

  /** Returns the ms since a range last had only incomplete replicas, or undefined if none ever had. */
  msSinceReliedOn(): number | undefined {
    const now = this.#parts.runtime.monotonic();
    this.update();
    return this.#reliedOnAt === undefined ? undefined : Math.max(0, now - this.#reliedOnAt);
  }

  /** Checks all ranges. Call it on every tick, because the kernel's reads bypass avoids(). */
  update(): void {
    const { topology, sets } = this.#parts.ring;
    let avoidsSelf = false;
    for (const member of topology.members) {
      if (!this.has(member)) continue;
      for (const set of sets) {
        const isAvoided = set.local.includes(member) && this.avoids(member, set);
        if (isAvoided && member === topology.self) avoidsSelf = true;
      }
    }
    if (avoidsSelf === this.avoidsSelf) return;
    this.avoidsSelf = avoidsSelf;
    this.#parts.changed();
  }

  #isAvailable(member: Member): boolean {
    const { ring, peers } = this.#parts;
    if (!ring.isReadable(member) || ring.isDoubted(member)) return false;
    const isCoordinating = peers.of(member.index)?.state?.coordinating !== false;
    return isCoordinating && !ring.claims?.hasResigned(member);
  }
}
