/**
 * Who decides in a group. Majorities are always those of the configuration, whoever can be reached. A change of several voters goes
 * through a joint configuration, in which the voters before and after it both have to agree (Ongaro's dissertation, 4.3).
 */
import type { LogIndex, NodeId } from "./position.ts";

export interface Configuration {
  readonly voters: readonly NodeId[];
  /** Voters before a change that is under way, which must agree as well; none: no change is. */
  readonly outgoing: readonly NodeId[];
  /** They get the log and decide nothing, as long as they are no voters too. */
  readonly learners: readonly NodeId[];
}

/** Whom a group shall consist of. */
export interface Membership {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
}

/** More than half of `count`. */
export const majority = (count: number): number => Math.floor(count / 2) + 1;

export function isVoter({ voters, outgoing }: Configuration, id: NodeId): boolean {
  return voters.includes(id) || outgoing.includes(id);
}

/** Each once. */
export const votersOf = ({ voters, outgoing }: Configuration): readonly NodeId[] => [
  ...new Set([...voters, ...outgoing]),
];

export const isJoint = ({ outgoing }: Configuration): boolean => outgoing.length > 0;

/** All that get the log, each once. */
export function membersOf({ voters, outgoing, learners }: Configuration): readonly NodeId[] {
  return [...new Set([...voters, ...outgoing, ...learners])];
}

/** Whether a majority has what `has` asks for: of the voters, and of those before a change. */
export function isAgreed(configuration: Configuration, has: (id: NodeId) => boolean): boolean {
  return groupsOf(configuration).every(
    (group) => group.filter((id) => has(id)).length >= majority(group.length),
  );
}

/** The last index that a majority holds; `heldBy`: the last that a voter does. */
export function agreedIndex(
  configuration: Configuration,
  heldBy: (id: NodeId) => LogIndex,
): LogIndex {
  const { voters, outgoing } = configuration;
  const agreed = heldByMajority(voters, heldBy);
  return outgoing.length === 0 ? agreed : Math.min(agreed, heldByMajority(outgoing, heldBy));
}

/** Voters are few, and this is asked with each answer: comparing each with each takes less than to sort them. */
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

/** What a leader and one other member know to be held for good. */
export interface HeldByTwo {
  readonly leader: NodeId;
  readonly leaderHolds: LogIndex;
  readonly member: NodeId;
  readonly memberHolds: LogIndex;
}

/** The last index that both hold and a majority does, whatever the others do: of three voters, two are enough. 0: these two are none. */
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

/** What an election has come to; `votes`: true for a vote, false for a refusal. */
export function tally(
  configuration: Configuration,
  votes: ReadonlyMap<NodeId, boolean>,
): "won" | "lost" | "open" {
  if (isAgreed(configuration, (id) => votes.get(id) === true)) return "won";
  return isAgreed(configuration, (id) => votes.get(id) !== false) ? "open" : "lost";
}

/** The same where every one of `all` has to vote for it. */
export function tallyAll(
  all: readonly NodeId[],
  votes: ReadonlyMap<NodeId, boolean>,
): "won" | "lost" | "open" {
  if (all.some((id) => votes.get(id) === false)) return "lost";
  return all.every((id) => votes.get(id) === true) ? "won" : "open";
}

/**
 * The configuration that begins a change. Where one voter comes or goes, every majority before it meets every one after it, so that
 * is all; else the next one is joint, and settled() ends it.
 */
export function changed(from: Configuration, to: Membership): Configuration {
  const learners = to.learners.filter((id) => !to.voters.includes(id));
  const added = to.voters.filter((id) => !from.voters.includes(id)).length;
  const removed = from.voters.filter((id) => !to.voters.includes(id)).length;
  const outgoing = added + removed > 1 ? from.voters : [];
  return { voters: [...new Set(to.voters)], outgoing, learners };
}

/** The configuration behind a joint one. */
export function settled({ voters, learners }: Configuration): Configuration {
  return { voters, outgoing: [], learners };
}

const groupsOf = ({ voters, outgoing }: Configuration): readonly (readonly NodeId[])[] =>
  outgoing.length > 0 ? [voters, outgoing] : [voters];
