// Chooses the executor of a replica set: the member that runs the commands whose result depends on
// the current value. The choice depends only on the members of the set, so that consecutive
// commands on different keys can be forwarded together.

import type { Member } from "./member.ts";
import type { ReplicaSet } from "./topology.ts";

/** What is known about the members beyond the topology. */
export interface Abilities {
  /** Returns true for a member without Lua, such as a Durable Object with `scripts: false`. */
  lacksLua?(member: Member): boolean;
}

/**
 * Returns the replicas of one datacenter in the order in which they become the executor. The sum of
 * their indexes decides which is first, which spreads the load if racks have several members. Members
 * without Lua come last, because the executor also runs the scripts on its keys.
 */
export function executorOrder(replicas: readonly Member[], known: Abilities = {}): Member[] {
  const sorted = [...replicas].sort((a, b) => a.index - b.index);
  const turns = sorted.reduce((sum, { index }, i) => sum + index - i, 0);
  const rank = (member: Member) => (known.lacksLua?.(member) ? 1 : 0);
  return sorted
    .map((_, i) => sorted[(i + turns) % sorted.length]!)
    .sort((a, b) => rank(a) - rank(b));
}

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
