// Chooses the executor of a replica set: the member that runs the commands whose result depends on
// the current value. The choice depends only on the members of the set, so that consecutive
// commands on different keys can be forwarded together.

import type { Member } from "./member.ts";
import type { ReplicaSet } from "./topology.ts";

/** What is known about the members beyond the topology. */
export interface Abilities {
  /** Returns true for a member without Lua, such as a Durable Object with `scripts: false`. */
  lacksLua?(member: Member): boolean;
  /** Returns true for a member that a majority of its datacenter finds slow. */
  isSlow?(member: Member): boolean;
  /** False in ring format 1, which uses byIndexSum(). */
  readonly spreadsExecutors?: boolean;
}

/**
 * Returns the replicas of one datacenter in the order in which they become the executor. Members
 * without Lua come last, because the executor also runs the scripts on its keys. Slow members
 * come just before them.
 */
export function executorOrder(replicas: readonly Member[], known: Abilities = {}): Member[] {
  const rank = (member: Member) =>
    (known.lacksLua?.(member) ? 2 : 0) + (known.isSlow?.(member) ? 1 : 0);
  const order = known.spreadsExecutors ? overRacks(replicas) : byIndexSum(replicas);
  return order.sort((a, b) => rank(a) - rank(b));
}

/**
 * Gives each further group an executor in the next rack. From one group to the next, the lowest
 * index grows by 1 among the founding members, and by the number of racks among members that have
 * joined. The order must not depend on other members: two members that both took themselves for the
 * first executor during a membership change could generate the same stream ID.
 */
function overRacks(replicas: readonly Member[]): Member[] {
  const lowest = Math.min(...replicas.map(({ index }) => index));
  const byRack = replicas.toSorted((a, b) => (a.rack < b.rack ? -1 : 1));
  return rotated(byRack, lowest + Math.floor(lowest / replicas.length));
}

function byIndexSum(replicas: readonly Member[]): Member[] {
  const byIndex = replicas.toSorted((a, b) => a.index - b.index);
  const turns = byIndex.reduce((sum, { index }, i) => sum + index - i, 0);
  return rotated(byIndex, turns);
}

const rotated = (members: readonly Member[], turns: number): Member[] =>
  members.map((_, i) => members[(i + turns) % members.length]!);

/** Returns true if `member` comes before `other` in executorOrder(). Non-replicas come last. */
export function precedes(
  { local }: ReplicaSet,
  member: Member,
  other: Member,
  known: Abilities,
): boolean {
  return (
    member !== other &&
    executorOrder(local, known).find((one) => one === member || one === other) === member
  );
}

/** Returns true if a member is slow, and a replica that serves reads comes before it. */
export function hasSuccessor(
  known: Abilities & { isReadable(member: Member): boolean },
  { local }: ReplicaSet,
  member: Member,
): boolean {
  if (!known.isSlow?.(member)) return false;
  return (executorOrder(local, known).find((one) => known.isReadable(one)) ?? member) !== member;
}

/**
 * Returns the group of each set. Sets that differ only in the order of their members form a group,
 * which is numbered by the index of its first set.
 */
export function groupsOfSets(sets: readonly ReplicaSet[]): number[] {
  const groups = new Map<string, number>();
  return sets.map(({ local, remote, beside = [] }, i) => {
    const name = [local, ...remote, ...beside]
      .map((members) => members.map(({ index }) => index).sort((a, b) => a - b))
      .join(";");
    if (!groups.has(name)) groups.set(name, i);
    return groups.get(name)!;
  });
}
