/**
 * Members that are started one after the other, as a Kubernetes StatefulSet does with its pods:
 * their names are numbered.
 */
import type { Member } from "../placement/topology.ts";

/**
 * The members of the same set that are started before `self`: of ringlet-2.peers those at
 * ringlet-0.peers and ringlet-1.peers.
 */
export function startedBefore(self: Member, members: readonly Member[]): Member[] {
  const own = placeOf(self);
  return members.filter((member) => {
    const { set, number } = placeOf(member);
    return set === own.set && number < own.number;
  });
}

/** The name without its number; a member without one is in no set, and none is before it. */
function placeOf({ address }: Member): { readonly set: string; readonly number: number } {
  const match = /^([^.]*-)(\d+)(\..*)?$/.exec(address.host.toLowerCase());
  if (match === null) return { set: "", number: 0 };
  return { set: `${match[1]}${match[3] ?? ""}`, number: Number(match[2]) };
}
