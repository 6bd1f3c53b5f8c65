/**
 * Predicts whether the requests that this node coordinates get their quorums. It applies the checks
 * that requests make (quorum/quorum.ts) to the replicas that would give a usable answer.
 */

import type { Placement } from "../placement/placement.ts";
import type { Member, ReplicaSet } from "../placement/topology.ts";
import { type ConsistencyLevel, isMajority, parseLevel } from "../quorum/levels.ts";
import { reachShortfall, takersShortfall, type Usable } from "../quorum/quorum.ts";
import type { SeenMember } from "./quorums.ts";

export class RequestQuorums {
  readonly #placement: Placement;
  readonly #read: ConsistencyLevel;
  readonly #write: ConsistencyLevel;
  readonly #isConnected: Usable;
  readonly #answersReads: Usable;
  readonly #runsCommands: Usable;
  readonly #stores: Usable;

  /** Uses the default consistency levels of this node. */
  constructor(placement: Placement, members: readonly SeenMember[]) {
    const views = new Map(members.map((view) => [view.member.index, view]));
    const connectedAnd = (counts: (view: SeenMember) => boolean) => (member: Member) => {
      const view = views.get(member.index);
      return view !== undefined && view.state !== "down" && counts(view);
    };
    const [read = "", write = ""] =
      views.get(placement.topology.self.index)?.condition?.levels ?? [];
    this.#placement = placement;
    this.#read = parseLevel(read) ?? "DC_QUORUM";
    this.#write = parseLevel(write) ?? "DC_QUORUM";
    this.#isConnected = connectedAnd(() => true);
    this.#answersReads = connectedAnd(answersReads);
    this.#runsCommands = connectedAnd(
      (view) => answersReads(view) && !view.condition?.hasWrongClock,
    );
    this.#stores = connectedAnd(
      ({ refuses, condition }) => !refuses && !condition?.hasDiskFailure && !condition?.isRingFull,
    );
  }

  /**
   * Returns true if reads or writes fail because too few replicas answer. Clients can choose their
   * own level, so that is also true at DC_ONE if most replicas are down.
   */
  lacksQuorum(set: ReplicaSet): boolean {
    const { local } = set;
    return (
      !isMajority(local.filter(this.#isConnected).length, local.length) ||
      !local.some(this.#runsCommands) ||
      !this.#canRead(set, this.#read) ||
      // A write first reads the values that it depends on.
      !this.#canRead(set, this.#write) ||
      !this.#canWrite(set, this.#isConnected)
    );
  }

  /** Returns true if enough replicas answer, but too few of them can store a write. */
  lacksStorage(set: ReplicaSet): boolean {
    return !this.lacksQuorum(set) && !this.#canWrite(set, this.#stores);
  }

  /**
   * Returns true if no range has enough replicas that answer reads. Other datacenters count only with
   * `countsRemote`, and only for the read level, so that an outage elsewhere does not stop reads here.
   */
  lacksEveryQuorum(countsRemote: boolean): boolean {
    return this.#placement.sets.every((set) => {
      const own = { ...set, remote: [] };
      return (
        !this.#canRead(countsRemote ? set : own, this.#read) || !this.#canRead(own, this.#write)
      );
    });
  }

  #canRead(set: ReplicaSet, level: ConsistencyLevel): boolean {
    return reachShortfall(set, level, this.#answersReads) === undefined;
  }

  #canWrite(set: ReplicaSet, isUsable: Usable): boolean {
    return takersShortfall(set, this.#write, this.#placement.topology.self, isUsable) === undefined;
  }
}

const answersReads = ({ state, refusesReads }: SeenMember): boolean =>
  state !== "fenced" && !refusesReads;
