/**
 * The membership of a Raft group, and its quorums. A quorum is always a majority of the configured
 * voters, whether or not they are reachable. A change of several voters goes through a joint
 * configuration, in which both the old and the new voters must agree (Ongaro's dissertation, 4.3).
 */
import type { LogIndex, NodeId } from "./position.ts";

export interface Configuration {
  readonly voters: readonly NodeId[];
  /** The old voters of a joint configuration, who must also agree. Empty otherwise. */
  readonly outgoing: readonly NodeId[];
  /** Members that receive the log but do not vote, unless they are also listed as voters. */
  readonly learners: readonly NodeId[];
}

/** The target of a membership change. */
export interface Membership {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
}

/** Returns the smallest number that is more than half of `count`. */
export const majority = (count: number): number => Math.floor(count / 2) + 1;

export function isVoter({ voters, outgoing }: Configuration, id: NodeId): boolean {
  return voters.includes(id) || outgoing.includes(id);
}

/** Returns the new and the outgoing voters, without duplicates. */
export const votersOf = ({ voters, outgoing }: Configuration): readonly NodeId[] => [
  ...new Set([...voters, ...outgoing]),
];

export const isJoint = ({ outgoing }: Configuration): boolean => outgoing.length > 0;

/** Returns all members that receive the log, without duplicates. */
export function membersOf({ voters, outgoing, learners }: Configuration): readonly NodeId[] {
  return [...new Set([...voters, ...outgoing, ...learners])];
}

/** Returns true if `has` is true for a majority of the voters and of any outgoing voters. */
export function isAgreed(configuration: Configuration, has: (id: NodeId) => boolean): boolean {
  return groupsOf(configuration).every(
    (group) => group.filter((id) => has(id)).length >= majority(group.length),
  );
}

/** Returns the highest index that a quorum holds. `heldBy` returns the last index of a voter. */
export function agreedIndex(
  configuration: Configuration,
  heldBy: (id: NodeId) => LogIndex,
): LogIndex {
  const { voters, outgoing } = configuration;
  const agreed = heldByMajority(voters, heldBy);
  return outgoing.length === 0 ? agreed : Math.min(agreed, heldByMajority(outgoing, heldBy));
}

/** Compares all pairs instead of sorting. This runs for every response, and voters are few. */
function heldByMajority(voters: readonly NodeId[], heldBy: (id: NodeId) => LogIndex): LogIndex {
  const held: LogIndex[] = [];
  for (const id of voters) held.push(heldBy(id));
  const needed = majority(held.length);
  let agreed = Number.NEGATIVE_INFINITY;
  for (const index of held) {
    if (index <= agreed) continue;
    let holders = 0;
    for (const other of held) if (other >= index) holders++;
    if (holders >= needed) agreed = index;
  }
  return agreed;
}

/** The durable log indexes of the leader and one other member. */
export interface HeldByTwo {
  readonly leader: NodeId;
  readonly leaderHolds: LogIndex;
  readonly member: NodeId;
  readonly memberHolds: LogIndex;
}

/**
 * Returns the highest index that `member` holds and that a quorum is known to hold, counting only
 * the leader and `member`. Two of three voters are enough. Returns 0 if the two are not a quorum.
 */
export function agreedByTwo(
  configuration: Configuration,
  { leader, leaderHolds, member, memberHolds }: HeldByTwo,
): LogIndex {
  const agreed = agreedIndex(configuration, (id) => {
    if (id === leader) return leaderHolds;
    return id === member ? memberHolds : 0;
  });
  return Math.min(agreed, memberHolds);
}

/** Returns the result of an election. In `votes`, true is a granted vote and false a rejection. */
export function tally(
  configuration: Configuration,
  votes: ReadonlyMap<NodeId, boolean>,
): "won" | "lost" | "open" {
  if (isAgreed(configuration, (id) => votes.get(id) === true)) return "won";
  return isAgreed(configuration, (id) => votes.get(id) !== false) ? "open" : "lost";
}

/** Like tally(), for an election that needs the vote of every member in `all`. */
export function tallyAll(
  all: readonly NodeId[],
  votes: ReadonlyMap<NodeId, boolean>,
): "won" | "lost" | "open" {
  if (all.some((id) => votes.get(id) === false)) return "lost";
  return all.every((id) => votes.get(id) === true) ? "won" : "open";
}

/**
 * Returns the configuration that starts a membership change. If only one voter is added or removed,
 * every old majority overlaps every new majority, so one step is enough. Otherwise the result is a
 * joint configuration, and settled() completes the change.
 */
export function changed(from: Configuration, to: Membership): Configuration {
  const learners = to.learners.filter((id) => !to.voters.includes(id));
  const added = to.voters.filter((id) => !from.voters.includes(id)).length;
  const removed = from.voters.filter((id) => !to.voters.includes(id)).length;
  const outgoing = added + removed > 1 ? from.voters : [];
  return { voters: [...new Set(to.voters)], outgoing, learners };
}

/** Returns the configuration that follows a joint configuration. */
export function settled({ voters, learners }: Configuration): Configuration {
  return { voters, outgoing: [], learners };
}

const groupsOf = ({ voters, outgoing }: Configuration): readonly (readonly NodeId[])[] =>
  outgoing.length > 0 ? [voters, outgoing] : [voters];
