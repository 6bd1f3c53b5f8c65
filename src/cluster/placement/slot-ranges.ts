// Divides the Redis Cluster hash slots among the members of this datacenter, for the hash function
// "slot". The slots of each group of replicas are shared equally by its members, so the commands
// that a Cluster client sends to one member have the same replicas.

import type { Member } from "./member.ts";
import type { ReplicaSet } from "./topology.ts";

/** The position of a key is its slot, shifted left by this number of bits. */
const SLOT_SHIFT = 18n;

/** The slots from `from` up to and including `to`. */
export interface SlotRange {
  readonly from: number;
  readonly to: number;
  /** The replicas of the slots. Clients should use the first one that is up. */
  readonly replicas: readonly Member[];
}

/** Returns ranges that cover all slots in ascending order, or none in a joining datacenter. */
export function slotRangesOf(
  intervals: readonly { readonly end: bigint; readonly set: number }[],
  sets: readonly ReplicaSet[],
): SlotRange[] {
  const groups = new Map<string, { readonly members: Member[]; readonly slots: number[] }>();
  let slot = 0;
  for (const { end, set } of intervals) {
    const members = sets[set]!.local.toSorted((a, b) => a.index - b.index);
    const name = members.map(({ index }) => index).join();
    const group = groups.get(name) ?? { members, slots: [] };
    groups.set(name, group);
    for (const last = Number(end >> SLOT_SHIFT); slot <= last; slot++) group.slots.push(slot);
  }
  return [...groups.values()]
    .flatMap(({ members, slots }) => {
      const startOf = (rank: number) => Math.ceil((rank * slots.length) / members.length);
      return members.flatMap((_, rank) => {
        const replicas = [...members.slice(rank), ...members.slice(0, rank)];
        return joined(slots.slice(startOf(rank), startOf(rank + 1)), replicas);
      });
    })
    .sort((a, b) => a.from - b.from);
}

/** Joins consecutive slots into ranges. */
function joined(slots: readonly number[], replicas: readonly Member[]): SlotRange[] {
  const ranges: { from: number; to: number; replicas: readonly Member[] }[] = [];
  for (const slot of slots) {
    const last = ranges.at(-1);
    if (last?.to === slot - 1) last.to = slot;
    else ranges.push({ from: slot, to: slot, replicas });
  }
  return ranges;
}
