/**
 * Chooses the witnesses of a listing: the replicas that KEYS and SCAN ask besides the teller of a range,
 * so that they meet the read level. A key that all of these replicas have is listed. A key that only some
 * of them have is read at the read level, like any other key, and is listed if it exists.
 */
import type { Member, ReplicaSet } from "../../cluster/placement/topology.ts";
import { type ConsistencyLevel, neededReplicas } from "../../cluster/quorum/levels.ts";
import { groupsOf, requireReach, type Usable } from "../../cluster/quorum/quorum.ts";

/** Returns true if one replica of each range is too few for a level. */
export const needsWitnesses = (sets: readonly ReplicaSet[], level: ConsistencyLevel): boolean =>
  sets.some((set) => {
    const groups = groupsOf(set, level).filter(({ length }) => length !== 0);
    return groups.reduce((sum, { length }) => sum + neededReplicas(level, length), 0) > 1;
  });

export interface WitnessesParts {
  readonly level: ConsistencyLevel;
  readonly self: Member;
  /** True for the members that are known to be readable, and for those that may be. */
  readonly surely: Usable;
  readonly perhaps: Usable;
}

export class Witnesses {
  readonly #parts: WitnessesParts;
  readonly #chosen = new Map<ReplicaSet, { teller: Member; witnesses: readonly Member[] }>();

  constructor(parts: WitnessesParts) {
    this.#parts = parts;
  }

  /**
   * Returns the witnesses of a replica set. Members that see the same replicas choose the same ones.
   * Throws QuorumFailure if there are too few.
   */
  of(set: ReplicaSet, teller: Member): readonly Member[] {
    const known = this.#chosen.get(set);
    if (known?.teller === teller) return known.witnesses;
    const { level, self, surely, perhaps } = this.#parts;
    requireReach(set, level, self, (one) => one === teller || surely(one) || perhaps(one));
    const witnesses = groupsOf(set, level).flatMap((group) => {
      const others = group.filter((one) => one !== teller).sort((a, b) => a.index - b.index);
      const usable = [
        ...others.filter(surely),
        ...others.filter((one) => !surely(one) && perhaps(one)),
      ];
      return usable.slice(0, neededReplicas(level, group.length) - (group.length - others.length));
    });
    this.#chosen.set(set, { teller, witnesses });
    return witnesses;
  }
}
