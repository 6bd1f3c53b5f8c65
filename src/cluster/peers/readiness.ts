/**
 * Decides whether this node may coordinate requests and whether it is ready. That depends on its
 * clock, on the peers that it has reached since it started, and on whether it is fenced.
 */
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { SELF_FLAG } from "../../store/kernel/kernel-ring.ts";
import type { Member, ReplicaSet } from "../placement/topology.ts";
import { isMajority } from "../quorum/levels.ts";
import type { RingPort } from "../ring-api.ts";
import type { BootClock } from "./boot-clock.ts";
import type { ClockWatch } from "./clock-watch.ts";
import type { Peers } from "./peers.ts";
import type { RefusedClocks } from "./refused-clocks.ts";
import { startedBefore } from "./start-order.ts";

export interface ReadinessParts {
  readonly ring: Pick<RingPort, "topology" | "sets" | "isFenced">;
  readonly store: EmbeddedStore;
  readonly peers: Peers;
  readonly clock: Pick<ClockWatch, "reason" | "consider">;
  readonly boot?: Pick<BootClock, "isComparing" | "consider">;
  readonly refusedClocks?: Pick<RefusedClocks, "reason">;
  /** Returns true if every other member is connected or has had a failed dial. */
  readonly hasTriedAll: () => boolean;
  /** Returns true if this node leaves reads of its own keys to complete replicas. */
  readonly forwardsReads: () => boolean;
  /** Returns true if this node is no longer a member. */
  readonly hasLeft: () => boolean;
  /** Returns true if this node's data directory has gone back in time. */
  readonly hasOldDirectory: () => boolean;
  /** Returns true if the ring format switch is only waiting for members to connect. */
  readonly formatAwaitsMembers: () => boolean;
  /** Returns the reason why the cluster has not formed yet, or undefined if it has. */
  readonly foundingWaitsFor: () => string | undefined;
  /** Sends this node's state to the connected members. */
  readonly announce: () => void;
}

/** Dynomite's error text for a node that may not coordinate. */
const NOT_ALLOWED = "Dynomite: Dynomite's current state does not allow this request";

export class Readiness {
  /** True while a membership change removes this node's datacenter. Call publish() after a change. */
  isDatacenterClosing = false;
  readonly #parts: ReadinessParts;
  #hasMajority = false;
  #isMeeting = true;
  #isGathering = true;
  #hasAnnouncedStart = false;
  readonly #waiters: (() => void)[] = [];

  constructor(parts: ReadinessParts) {
    this.#parts = parts;
  }

  /** The error that explains why this node may not coordinate. Undefined if it may. */
  get refusal(): string | undefined {
    const reason = this.refusalReason;
    return reason && `${this.hasWrongClock ? "ERR" : "LOADING"} ${NOT_ALLOWED}: ${reason}`;
  }

  /** The same without the beginning that is meant for Redis clients. */
  get refusalReason(): string | undefined {
    const { clock, ring, hasOldDirectory, hasLeft, foundingWaitsFor } = this.#parts;
    if (clock.reason !== undefined) return clock.reason;
    if (hasOldDirectory())
      return "its data directory has gone back in time, and it waits for the other members";
    if (hasLeft()) return "it has left the cluster";
    if (this.isDatacenterClosing || ring.sets.some(({ local }) => local.length === 0))
      return "its datacenter joins or leaves the cluster, and no member of it answers reads";
    if (this.#hasMajority) return undefined;
    const founding = foundingWaitsFor();
    if (founding !== undefined) return founding;
    const { up, all } = this.#countDatacenter();
    if (isMajority(up, all))
      return "the node is comparing its clock with those of the other members";
    const clocks = this.clockRefusal;
    return `the node has reached ${up} of the ${all} nodes of its datacenter and needs more than half before it coordinates${clocks === undefined ? "" : `; ${clocks}`}`;
  }

  /** Set while this node has never reached a majority, and refuses a member for its clock. */
  get clockRefusal(): string | undefined {
    return this.#hasMajority ? undefined : this.#parts.refusedClocks?.reason;
  }

  /**
   * True if the node has not yet reached a majority of its datacenter, or is still dialling a
   * member for the first time. Until then it does not know which members are Dynomite nodes, and
   * those would never receive the writes made in the meantime.
   */
  get isStarting(): boolean {
    return !this.#hasMajority || this.#isMeeting;
  }

  get hasWrongClock(): boolean {
    return this.#parts.clock.reason !== undefined;
  }

  /** True during the first moments, while the node is dialling a member for the first time. */
  get isMeeting(): boolean {
    return this.#isMeeting;
  }

  /**
   * True while the node waits, after its start, for the members that it should reach before it
   * reports itself as ready.
   */
  get isGathering(): boolean {
    return this.#isGathering;
  }

  /**
   * True if the node lacks a majority of its datacenter or of the replicas of its keys, although it
   * has reached all members that start before it. Members that are started in order cannot wait for
   * later ones. This is false until the node has had time to find the running members.
   */
  get awaitsLater(): boolean {
    // A new cluster has no links until its last member has started.
    if (this.#parts.foundingWaitsFor() !== undefined) return true;
    const { ring, peers } = this.#parts;
    const { members, self } = ring.topology;
    const own = ring.sets.filter(({ local }) => local.includes(self));
    const hasEnough =
      this.#hasMajority &&
      own.every((set) => this.#reachesQuorum(set) && !this.#isCopyStalled(set));
    if (this.#isGathering || hasEnough) return false;
    return startedBefore(self, members).every((member) => peers.isReached(member));
  }

  /** Resolves when this node coordinates requests, serves reads and has gathered its peers. */
  whenReady(): Promise<void> {
    if (this.#isReady) return Promise.resolve();
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  /** Updates the state from the set of connected members. */
  considerPeers(): void {
    const { up, all } = this.#countDatacenter();
    if (isMajority(up, all) && !this.#parts.boot?.isComparing) this.#hasMajority = true;
    if (this.#parts.hasTriedAll()) this.#isMeeting = false;
    if (this.#hasGathered({ up, all })) this.#isGathering = false;
  }

  /**
   * Returns true if a quorum of the replicas of every range is connected and has started. If there
   * are Dynomite nodes, the whole datacenter must be connected, because no hints are stored for a
   * member that turns out to be one.
   */
  #hasGathered({ up, all }: { readonly up: number; readonly all: number }): boolean {
    const { peers, ring } = this.#parts;
    if (peers.someAreOfC && up < all) return false;
    // In a new cluster, all data types must be available as soon as every member is ready.
    if (this.#parts.formatAwaitsMembers() && !this.#parts.hasTriedAll()) return false;
    return ring.sets.every(({ local }) =>
      isMajority(local.filter((member) => this.#hasStarted(member)).length, local.length),
    );
  }

  /**
   * Returns true if a connected member can take part in a quorum read. A member that is still
   * dialling may lack the link to the key's executor. This node and Dynomite nodes report no state.
   */
  #hasStarted(member: Member): boolean {
    const { peers } = this.#parts;
    const state = peers.isUp(member) ? peers.of(member.index)?.state : undefined;
    return state === undefined ? peers.isReached(member) : state.coordinating && !state.fenced;
  }

  /** Stops waiting for dialled members that have not responded. */
  stopMeeting(): void {
    this.#isMeeting = false;
    this.publish();
  }

  stopGathering(): void {
    this.#isGathering = false;
    this.publish();
  }

  /** Passes the current state to the kernel, and resolves whenReady() if the node is ready. */
  publish(): void {
    // Check the clock first. A new link may allow this node to coordinate before any member has
    // confirmed a recent jump of its clock.
    this.#parts.clock.consider();
    this.#parts.boot?.consider(this.#hasMajority);
    // If there are Dynomite nodes, the host coordinates every request that involves other replicas
    // too.
    const { someAreOfC } = this.#parts.peers;
    const mine = someAreOfC ? SELF_FLAG.withDnode : SELF_FLAG.coordinating;
    // Only the host knows the acknowledgements that the writes of a leaving member need, and which
    // replicas are complete.
    const needsHost =
      this.isStarting || this.#parts.ring.topology.self.isLeaving || this.#parts.forwardsReads();
    const coordinating = this.refusal === undefined && !needsHost ? mine : 0;
    const fenced = this.#parts.ring.isFenced ? SELF_FLAG.fenced : 0;
    this.#parts.store.kernel.ringSetSelf(coordinating | fenced);
    if (!this.isStarting && !this.#hasAnnouncedStart) {
      this.#hasAnnouncedStart = true;
      this.#parts.announce();
    }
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

  /** Returns true if a fenced replica cannot finish its copy until an absent replica has started. */
  #isCopyStalled({ local }: ReplicaSet): boolean {
    const { ring, peers } = this.#parts;
    const reached = local.filter((member) => peers.isReached(member));
    const sources = reached.filter((member) =>
      member === ring.topology.self ? !ring.isFenced : !peers.of(member.index)?.state?.fenced,
    );
    return reached.length < local.length && !isMajority(sources.length, local.length - 1);
  }

  #reachesQuorum({ local }: ReplicaSet): boolean {
    const { peers } = this.#parts;
    const reached = local.filter((member) => peers.isReached(member));
    return isMajority(reached.length, local.length);
  }
}
