/**
 * Establishes that a replica has a client's last write in a ring.
 *
 * Normally, the links that the write has taken are confirmed (write-routes.ts). That proves nothing
 * if a member or a link on the way has failed since, or if the way is unknown. The replica must then
 * copy its differences from so many other replicas that one of them is certain to have the write.
 */
import type { RecentExecutors } from "../ring/commands/requests/recent-executors.ts";
import type { Member, ReplicaSet } from "../ring/placement/topology.ts";
import { isMajority } from "../ring/quorum/levels.ts";
import type { RingPort } from "../ring/ring-api.ts";
import type { LastWrite, WriteHistory } from "./write-history.ts";
import { type Hop, WriteRoutes } from "./write-routes.ts";

export interface Confirmation {
  readonly holds: boolean;
  /** The confirmation does not cover writes that began before this Runtime.monotonic() time. */
  readonly validFrom?: number;
}

export interface WriteProofParts {
  readonly ring: Pick<RingPort, "sets" | "topology" | "isReadable">;
  readonly history: WriteHistory;
  readonly executors: RecentExecutors;
  isReached(member: Member): boolean;
  confirm(hop: Hop, timeoutMs: number): Promise<Confirmation>;
  /** Resolves to true if `replica` has all that `source` had after the write, and else starts a copy. */
  hasCopied(replica: Member, source: Member, timeoutMs: number): Promise<boolean>;
}

export class WriteProof {
  /** The replica set of the write, or all possible sets if it is unknown. */
  readonly sets: readonly ReplicaSet[];
  readonly #write: LastWrite;
  readonly #parts: WriteProofParts;
  readonly #executors: ReadonlyMap<ReplicaSet, readonly Member[]>;
  readonly #routes: WriteRoutes;
  /** The replicas for which another member has reported that the write may have gone astray. */
  readonly #doubted = new Set<Member>();

  constructor(write: LastWrite, parts: WriteProofParts) {
    const { ring, executors, isReached } = parts;
    this.#write = write;
    this.#parts = parts;
    this.sets = this.#isPlaced && write.set !== undefined ? [write.set] : ring.sets;
    this.#executors = new Map(this.sets.map((set) => [set, executors.since(set, write.since)]));
    this.#routes = new WriteRoutes({
      self: ring.topology.self,
      executors: this.#executors,
      isReached,
      confirm: (hop, timeoutMs) => this.#confirm(hop, timeoutMs),
    });
  }

  async isHeldBy(replica: Member, timeoutMs: number): Promise<boolean> {
    if (!this.#mayHold(replica)) return false;
    if (this.#hasRouteTo(replica) && !(await this.#routes.hasReached(replica, timeoutMs))) {
      return false;
    }
    // The route may have failed while it was being confirmed.
    const holds = this.#hasRouteTo(replica) || (await this.#hasCopied(replica, timeoutMs));
    return holds && this.#mayHold(replica);
  }

  /** True if this member has coordinated the write under the current topology. */
  get #isPlaced(): boolean {
    return this.#write.sets === this.#parts.ring.sets;
  }

  #mayHold(member: Member): boolean {
    return this.#parts.isReached(member) && this.#parts.ring.isReadable(member);
  }

  #setsOf(replica: Member): ReplicaSet[] {
    const sets = this.#isPlaced ? this.sets : this.#parts.ring.sets;
    return sets.filter((set) => membersOf(set).includes(replica));
  }

  #hasRouteTo(replica: Member): boolean {
    const { history, executors, isReached } = this.#parts;
    const write = this.#write;
    if (!this.#isPlaced || this.#doubted.has(replica)) return false;
    if (executors.relayedAt >= write.since) return false;
    const hasFailed = (member: Member) =>
      history.wasLostSince(write, member) || history.hasRestartedSince(write, member);
    return this.#setsOf(replica).every((set) => {
      const senders = this.#executors.get(set)!;
      const receivers = set.remote.find((all) => all.includes(replica)) ?? [replica];
      return senders.every(isReached) && ![...senders, ...receivers].some(hasFailed);
    });
  }

  async #confirm(hop: Hop, timeoutMs: number): Promise<boolean> {
    const { holds, validFrom } = await this.#parts.confirm(hop, timeoutMs);
    if (holds && validFrom !== undefined && validFrom >= this.#write.since) {
      const { members } = this.#parts.ring.topology;
      const neighbours = members.filter(({ datacenter }) => datacenter === hop.to.datacenter);
      for (const member of hop.isLast ? [hop.to] : neighbours) this.#doubted.add(member);
    }
    return holds;
  }

  async #hasCopied(replica: Member, timeoutMs: number): Promise<boolean> {
    const { history, hasCopied } = this.#parts;
    const sets = this.#setsOf(replica);
    // Even with a data directory, a member may lose its latest writes when it restarts.
    const isIntact = (member: Member) =>
      this.#mayHold(member) && !history.hasRestartedSince(this.#write, member);
    const suffice = (sources: readonly Member[]) =>
      sets.length > 0 && sets.every((set) => this.#includesHolder(set, sources));
    const sources = [...new Set(sets.flatMap(({ local }) => local))].filter(isIntact);
    if (!suffice(sources)) return false;
    const copied = await Promise.all(sources.map((one) => hasCopied(replica, one, timeoutMs)));
    return suffice(sources.filter((one, i) => copied[i] && isIntact(one)));
  }

  /** Returns true if the write cannot have been acknowledged without one of `sources`. */
  #includesHolder(set: ReplicaSet, sources: readonly Member[]): boolean {
    const { self } = this.#parts.ring.topology;
    const others = set.local.filter((member) => !sources.includes(member));
    if (this.#write.hasQuorum) return !isMajority(others.length, set.local.length);
    // A member that is not a replica accepts the acknowledgement of any replica for a blind write.
    if (!this.#isPlaced || !set.local.includes(self)) return others.length === 0;
    return [self, ...this.#executors.get(set)!].every((member) => sources.includes(member));
  }
}

export const membersOf = ({ local, remote }: ReplicaSet): readonly Member[] => [
  ...local,
  ...remote.flat(),
];
