/**
 * Follows a client's write through a ring, to find out whether it has reached a replica.
 *
 * The client's member or the executor sends a write to the replicas in its datacenter, and to one
 * owner in each other datacenter, which passes it on. Links deliver in order, so a replica has the
 * write once every hop that the write may have taken has been confirmed, in the same order.
 */
import { besideOf, type Member, type ReplicaSet } from "../cluster/placement/topology.ts";

/** A link that a write may have taken. */
export interface Hop {
  readonly from: Member;
  readonly to: Member;
  /** The members that may have carried the write, and that the client's member cannot reach. */
  readonly lost: readonly Member[];
  /** True if `to` is the replica to count, and false if it may have to pass the write on. */
  readonly isLast: boolean;
}

export interface WriteRoutesParts {
  readonly self: Member;
  /** The replica sets that the write may have gone to, with the members that may have run it. */
  readonly executors: ReadonlyMap<ReplicaSet, readonly Member[]>;
  isReached(member: Member): boolean;
  /** Resolves to true if all earlier writes for a hop have been applied at its end. */
  confirm(hop: Hop, timeoutMs: number): Promise<boolean>;
}

export class WriteRoutes {
  readonly #parts: WriteRoutesParts;
  /** The pending and the confirmed hops into other datacenters, which their replicas share. */
  readonly #crossings = new Map<string, Promise<boolean>>();

  constructor(parts: WriteRoutesParts) {
    this.#parts = parts;
  }

  /** Resolves to true if the write has reached a replica. */
  async hasReached(replica: Member, timeoutMs: number): Promise<boolean> {
    const { self, isReached, confirm } = this.#parts;
    const senders = new Set([self]);
    const owners = new Set<Member>();
    const lost = new Set<Member>();
    for (const [set, executors] of this.#parts.executors) {
      const datacenter = [set.local, ...set.remote].findIndex((all) => all.includes(replica));
      if (datacenter === -1) continue;
      for (const executor of executors) senders.add(executor);
      if (datacenter === 0) continue;
      const receivers = set.remote[datacenter - 1]!;
      for (const owner of [...receivers, ...besideOf(set, datacenter)]) {
        if (isReached(owner)) owners.add(owner);
      }
      // A sender chooses the first receiver that it reaches.
      for (const one of receivers.slice(0, receivers.findIndex(isReached))) lost.add(one);
    }
    const hopsTo = (to: Member, sources: readonly Member[], isLast: boolean): Hop[] =>
      sources.filter((from) => from !== to).map((from) => ({ from, to, lost: [...lost], isLast }));
    const crossings = [...owners].flatMap((owner) => hopsTo(owner, [...senders], false));
    if (!(await areAllTrue(crossings.map((hop) => this.#cross(hop, timeoutMs))))) return false;
    const last = hopsTo(replica, owners.size === 0 ? [...senders] : [self, ...owners], true);
    return areAllTrue(last.map((hop) => confirm(hop, timeoutMs)));
  }

  async #cross(hop: Hop, timeoutMs: number): Promise<boolean> {
    const name = [hop.from, hop.to, ...hop.lost].map(({ index }) => index).join();
    const shared = this.#crossings.get(name);
    if (shared !== undefined) return shared;
    const confirmation = this.#parts.confirm(hop, timeoutMs);
    this.#crossings.set(name, confirmation);
    if (!(await confirmation)) this.#crossings.delete(name);
    return confirmation;
  }
}

const areAllTrue = async (answers: readonly Promise<boolean>[]): Promise<boolean> =>
  (await Promise.all(answers)).every(Boolean);
