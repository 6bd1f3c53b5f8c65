/** Chooses the replica that answers for each range in a query, from the reports of a survey. */
import type { Placement } from "../../cluster/placement/placement.ts";
import type { Member, ReplicaSet, Topology } from "../../cluster/placement/topology.ts";
import { isMajority } from "../../cluster/quorum/levels.ts";
import type { Reports } from "./survey.ts";
import { type TokenRange, tokenRanges } from "./token-ranges.ts";

/** How far a member's data may be behind. Lower is better. */
export const LAG = {
  none: 0,
  /** The member is cut off from members that may be accepting writes. */
  possible: 1,
  /** Missed writes are being delivered to the member, or the member is copying them. */
  catchingUp: 2,
  /** The member cannot answer. */
  unavailable: 3,
} as const;

/** A member, and the ranges that it answers for. */
export interface Share {
  readonly member: Member;
  readonly ranges: readonly TokenRange[];
}

export interface Assignment {
  /** The shares cover each token exactly once, unless a range has no available replica. */
  readonly shares: readonly Share[];
  /** The highest LAG of a chosen replica, and a replica set that has no better replica. */
  readonly worst: { readonly lag: number; readonly set: ReplicaSet };
}

/**
 * Gives each range to its replica with the least lag. Ties go to members that have not `failed` in
 * this query, then to members whose indexes are built, then to this member's rack, and then to the
 * same rack for all ranges, so that few members are asked.
 */
export function assignRanges(
  placement: Placement,
  reports: Reports,
  failed: readonly number[],
): Assignment {
  const { topology, sets } = placement;
  const lags = lagsOf(topology, reports);
  const lagOf = ({ index }: Member) => lags.get(index) ?? LAG.unavailable;
  const delayOf = ({ index }: Member) => Number(reports.get(index)?.isIndexing === true);
  const distanceOf = ({ rack }: Member) => Number(rack !== topology.self.rack);
  const compare = (a: Member, b: Member) =>
    lagOf(a) - lagOf(b) ||
    failed.lastIndexOf(a.index) - failed.lastIndexOf(b.index) ||
    delayOf(a) - delayOf(b) ||
    distanceOf(a) - distanceOf(b) ||
    (a.rack < b.rack ? -1 : 1);
  const chosen = new Map<ReplicaSet, Member>();
  let worst: Assignment["worst"] = { lag: LAG.none, set: sets[0]! };
  for (const set of sets) {
    // A datacenter that is joining has no replicas yet.
    const [member] = set.local.toSorted(compare);
    const lag = member === undefined ? LAG.unavailable : lagOf(member);
    if (member !== undefined) chosen.set(set, member);
    if (lag > worst.lag) worst = { lag, set };
  }
  const shares = [...new Set(chosen.values())].map((member) => ({
    member,
    ranges: tokenRanges(placement, (set) => chosen.get(set) === member),
  }));
  return { shares, worst };
}

/** Returns the LAG of each member that has reported, by member index. */
export function lagsOf({ self, members }: Topology, reports: Reports): Map<number, number> {
  const datacenter = members.filter((member) => member.datacenter === self.datacenter);
  const owed = new Set([...reports.values()].flatMap((report) => report.owed));
  const running = new Set([...reports.values()].flatMap((report) => report.reached));
  const lags = new Map<number, number>();
  for (const [index, { canSearch, isCatchingUp, reached }] of reports) {
    const isConnected =
      reached.length === running.size && isMajority(reached.length, datacenter.length);
    if (!canSearch) lags.set(index, LAG.unavailable);
    else if (isCatchingUp || owed.has(index)) lags.set(index, LAG.catchingUp);
    else lags.set(index, isConnected ? LAG.none : LAG.possible);
  }
  return lags;
}
