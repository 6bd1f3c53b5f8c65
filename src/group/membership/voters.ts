/**
 * Chooses the voters while nodes join and leave the cluster. Each departing voter is replaced by a
 * member that has caught up, and the voters are spread over as many datacenters and racks as
 * possible. No step leaves the group without a connected quorum.
 */
import { type Configuration, type Membership, majority } from "../../raft/configuration.ts";
import type { LogIndex, NodeId } from "../../raft/position.ts";
import { nodeOf } from "./member-id.ts";
import type { GroupMembership } from "./who.ts";

export interface Present {
  readonly id: NodeId;
  /** The node's match index. Undefined if it is not a member yet. */
  readonly matches: LogIndex | undefined;
}

/**
 * The maximum lag, in entries, at which a learner can be promoted. It catches up within moments.
 */
const MAX_LAG = 1000;

export const isNear = ({ matches }: Pick<Present, "matches">, last: LogIndex): boolean =>
  matches !== undefined && matches >= last - MAX_LAG;

/** Returns true if a majority of the voters is connected. */
export const haveMajority = (voters: readonly NodeId[], present: readonly NodeId[]): boolean =>
  voters.filter((id) => present.includes(id)).length >= majority(voters.length);

/**
 * Returns the connected members that could become voters. Those that spread the voters over the
 * most racks and datacenters come first.
 */
export function nextVoters(
  voters: readonly NodeId[],
  present: readonly NodeId[],
  { candidates }: Pick<GroupMembership, "candidates">,
): readonly NodeId[] {
  const names = voters.map(nodeOf);
  const free = present.filter(
    (id) => candidates.includes(nodeOf(id)) && !names.includes(nodeOf(id)),
  );
  const densityAt = (id: NodeId): number => {
    const [datacenter, rack] = [datacenterOf(nodeOf(id)), rackOf(nodeOf(id))];
    const inRack = names.filter((name) => rackOf(name) === rack).length;
    const inDatacenter = names.filter((name) => datacenterOf(name) === datacenter).length;
    return inRack * (names.length + 1) + inDatacenter;
  };
  const turnOf = (id: NodeId): number => candidates.indexOf(nodeOf(id));
  return free.sort(
    (one, other) => densityAt(one) - densityAt(other) || turnOf(one) - turnOf(other),
  );
}

/** Returns the number of distinct racks among the voters. */
export const racksOf = (voters: readonly NodeId[]): number =>
  new Set(voters.map((id) => rackOf(nodeOf(id)))).size;

/** Returns true if a voter must be replaced because its node is leaving or has left the cluster. */
export const isGoing = (id: NodeId, { candidates, readers }: GroupMembership): boolean =>
  !candidates.includes(nodeOf(id)) && !readers.includes(nodeOf(id));

/**
 * Returns the next membership change that replaces departing voters or restores the initial number
 * of voters. Returns undefined if no change is needed or possible now.
 */
export function withVotersThatStay(
  { voters, learners }: Configuration,
  present: readonly Present[],
  last: LogIndex,
  who: GroupMembership,
): Membership | undefined {
  const there = present.map(({ id }) => id);
  const [leader] = there;
  const next = nextVotersOf();
  if (next !== undefined) {
    const dropped = voters.filter((id) => !next.includes(id) && there.includes(id));
    // A former voter that is still running becomes a learner.
    const others = [...learners.filter((id) => !next.includes(id)), ...dropped];
    return haveMajority(next, there) ? { voters: next, learners: others } : undefined;
  }
  const left = learners.filter((id) => !who.members.includes(nodeOf(id)) && !there.includes(id));
  if (left.length === 0) return undefined;
  return { voters, learners: learners.filter((id) => !left.includes(id)) };

  function nextVotersOf(): readonly NodeId[] | undefined {
    const going = voters.filter((id) => isGoing(id, who));
    const leaving = going.filter((id) => id !== leader);
    // Remove disconnected voters first, because a quorum is easier to reach without them.
    const out = leaving.find((id) => !there.includes(id)) ?? leaving[0];
    if (out !== undefined) {
      const others = voters.filter((id) => id !== out);
      const [successor] = nextVoters(others, there, who);
      if (successor === undefined) return others.length === 0 ? undefined : others;
      return isCaughtUp(successor) ? [...others, successor] : undefined;
    }
    // A departing leader must transfer leadership first, so there must be a voter that stays.
    const missing =
      going.length > 0 && voters.length === 1 ? 1 : who.founders.length - voters.length;
    let more = voters;
    for (let i = 0; i < missing; i++) {
      const [successor] = nextVoters(more, there, who);
      if (successor === undefined || !isCaughtUp(successor)) break;
      more = [...more, successor];
    }
    // An even number of voters needs as large a quorum as the next odd number.
    if (going.length === 0 && more.length % 2 === 0) more = more.slice(0, -1);
    return more.length > voters.length ? more : spreadOut();
  }

  /** Replaces one of two voters in the same rack with a member of another rack. */
  function spreadOut(): readonly NodeId[] | undefined {
    for (const out of voters) {
      const others = voters.filter((id) => id !== out);
      const [successor] = out === leader ? [] : nextVoters(others, there, who);
      if (successor === undefined || !isCaughtUp(successor)) continue;
      if (racksOf([...others, successor]) > racksOf(voters)) return [...others, successor];
    }
    return undefined;
  }

  function isCaughtUp(id: NodeId): boolean {
    return present.some((one) => one.id === id && isNear(one, last));
  }
}

/**
 * Returns the voter to which a departing leader should transfer leadership, or undefined if there
 * is none now. Writes wait until that voter has the whole log, so the leader first replaces the
 * other departing voters, and then chooses the voter with the longest log.
 */
export function successorOf(
  configuration: Configuration,
  present: readonly Present[],
  last: LogIndex,
  who: GroupMembership,
): NodeId | undefined {
  const [leader] = present;
  if (!who.followsMembers || leader === undefined || !isGoing(leader.id, who)) return undefined;
  if (withVotersThatStay(configuration, present, last, who) !== undefined) return undefined;
  const longestFirst = present.slice(1).sort((a, b) => (b.matches ?? 0) - (a.matches ?? 0));
  return possibleLeaders(configuration, [leader, ...longestFirst], last, who)[0];
}

/** Returns the other voters that have caught up and stay in the cluster. */
export function possibleLeaders(
  { voters }: Configuration,
  [, ...others]: readonly Present[],
  last: LogIndex,
  who: GroupMembership,
): readonly NodeId[] {
  const canLead = (one: Present) =>
    voters.includes(one.id) && !isGoing(one.id, who) && isNear(one, last);
  return others.filter(canLead).map(({ id }) => id);
}

export const datacenterOf = (node: string): string => node.slice(0, node.indexOf("/"));
const rackOf = (node: string): string => node.slice(0, node.lastIndexOf("/"));
