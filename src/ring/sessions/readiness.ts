/**
 * Whether this node may coordinate, and whether it is ready: its clock, the peers that it has
 * reached since it started, and the fence.
 */
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { SELF_FLAG } from "../../store/kernel/kernel-ring.ts";
import type { ClockWatch } from "../peers/clock-watch.ts";
import type { Peers } from "../peers/peers.ts";
import type { ReplicaSet } from "../placement/topology.ts";
import { isMajority } from "../quorum/levels.ts";
import type { RingPort } from "../ring-api.ts";
import { startedBefore } from "./start-order.ts";

export interface ReadinessParts {
  readonly ring: Pick<RingPort, "topology" | "sets" | "isFenced">;
  readonly store: EmbeddedStore;
  readonly peers: Peers;
  readonly clock: Pick<ClockWatch, "reason" | "consider">;
  /** Whether each other member has a link, or a dial of it has failed. */
  readonly hasTriedAll: () => boolean;
  /** Whether this node is no member any more. */
  readonly hasLeft: () => boolean;
  /** Returns true if the ring format switch is only waiting for members to connect. */
  readonly formatAwaitsMembers: () => boolean;
}

/** Dynomite's words for a node that may not coordinate. */
const NOT_ALLOWED = "Dynomite: Dynomite's current state does not allow this request";

export class Readiness {
  readonly #parts: ReadinessParts;
  #hasMajority = false;
  #isMeeting = true;
  #isGathering = true;
  readonly #waiters: (() => void)[] = [];

  constructor(parts: ReadinessParts) {
    this.#parts = parts;
  }

  /** Why this node may not coordinate now, as the text of an error; undefined: it may. */
  get refusal(): string | undefined {
    const { reason } = this.#parts.clock;
    if (reason !== undefined) return `ERR ${NOT_ALLOWED}: ${reason}`;
    if (this.#parts.hasLeft()) return `LOADING ${NOT_ALLOWED}: it has left the cluster`;
    if (this.#parts.ring.sets.some(({ local }) => local.length === 0)) {
      return `LOADING ${NOT_ALLOWED}: its datacenter joins or leaves the cluster, and no member of it answers reads`;
    }
    if (this.#hasMajority) return undefined;
    const { up, all } = this.#countDatacenter();
    return `LOADING ${NOT_ALLOWED}: the node has reached ${up} of the ${all} nodes of its datacenter and needs more than half before it coordinates`;
  }

  /**
   * Whether it has just started, and has not reached most of its datacenter or dials somebody for
   * the first time. Who is a node of the Dynomite is not known before, and such a node would never
   * hear of what is written until then.
   */
  get isStarting(): boolean {
    return !this.#hasMajority || this.#isMeeting;
  }

  /**
   * Whether it still waits, since its start, for those that it should have reached before clients
   * come.
   */
  get isGathering(): boolean {
    return this.#isGathering;
  }

  /** Whether this node reaches a quorum of the replicas of no range. */
  get isCutOff(): boolean {
    return !this.#parts.ring.sets.some((set) => this.#reachesQuorum(set));
  }

  /**
   * Whether it lacks a majority of the replicas of its keys, or of its datacenter, though all are
   * reached that start before it: those that start one after the other cannot wait for the next.
   * Who is there has been found by then.
   */
  get awaitsLater(): boolean {
    const { ring, peers } = this.#parts;
    const { members, self } = ring.topology;
    const own = ring.sets.filter(({ local }) => local.includes(self));
    const hasEnough = this.#hasMajority && own.every((set) => this.#reachesQuorum(set));
    if (this.#isGathering || hasEnough) return false;
    return startedBefore(self, members).every((member) => peers.isReached(member));
  }

  /**
   * Resolves when this node coordinates requests, answers reads and has gathered its peers; at once
   * when it does.
   */
  whenReady(): Promise<void> {
    if (this.#isReady) return Promise.resolve();
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  /** Looks at who is up. */
  considerPeers(): void {
    const { up, all } = this.#countDatacenter();
    if (isMajority(up, all)) this.#hasMajority = true;
    if (this.#parts.hasTriedAll()) this.#isMeeting = false;
    if (this.#hasGathered({ up, all })) this.#isGathering = false;
  }

  /**
   * Whether a quorum of the replicas of every range is reached; where there are Dynomite nodes, and
   * links of version 1, all of this datacenter: nothing is kept for a member that has not been
   * reached yet and turns out to be one.
   */
  #hasGathered({ up, all }: { readonly up: number; readonly all: number }): boolean {
    const { peers, ring } = this.#parts;
    if (peers.someAreOfC && up < all) return false;
    // In a new cluster, all data types must be available as soon as every member is ready.
    if (this.#parts.formatAwaitsMembers() && !this.#parts.hasTriedAll()) return false;
    return ring.sets.every((set) => this.#reachesQuorum(set));
  }

  /** Waits no more for those that have been dialled and say nothing. */
  stopMeeting(): void {
    this.#isMeeting = false;
    this.publish();
  }

  stopGathering(): void {
    this.#isGathering = false;
    this.publish();
  }

  /** Tells the kernel, and those who wait until this node is ready. */
  publish(): void {
    // A link that has just opened may let this node coordinate, while its clock has been set right
    // and nobody has confirmed it yet.
    this.#parts.clock.consider();
    // With a Dynomite node among the replicas, the host coordinates all that does not concern such
    // nodes alone.
    const { someAreOfC } = this.#parts.peers;
    const mine = someAreOfC ? SELF_FLAG.withDnode : SELF_FLAG.coordinating;
    const coordinating = this.refusal === undefined && !this.isStarting ? mine : 0;
    const fenced = this.#parts.ring.isFenced ? SELF_FLAG.fenced : 0;
    this.#parts.store.kernel.ringSetSelf(coordinating | fenced);
    if (this.#isReady) for (const resolve of this.#waiters.splice(0)) resolve();
  }

  get #isReady(): boolean {
    const isWaiting = this.isStarting || this.#isGathering;
    return this.refusal === undefined && !this.#parts.ring.isFenced && !isWaiting;
  }

  #countDatacenter(): { readonly up: number; readonly all: number } {
    const { ring, peers } = this.#parts;
    const { members, self } = ring.topology;
    const local = members.filter(({ datacenter }) => datacenter === self.datacenter);
    return { up: local.filter((member) => peers.isReached(member)).length, all: local.length };
  }

  #reachesQuorum({ local }: ReplicaSet): boolean {
    const { peers } = this.#parts;
    const reached = local.filter((member) => peers.isReached(member));
    return isMajority(reached.length, local.length);
  }
}
