/**
 * Determines the start order of members that are started one after another and have numbered host
 * names, such as the pods of a Kubernetes StatefulSet.
 */
import type { Member } from "../placement/topology.ts";

/**
 * Returns the members of the same set that start before `self`. For ringlet-2.peers, these are
 * ringlet-0.peers and ringlet-1.peers.
 */
export function startedBefore(self: Member, members: readonly Member[]): Member[] {
  const own = placeOf(self);
  return members.filter((member) => {
    const { set, number } = placeOf(member);
    return set === own.set && number < own.number;
  });
}

/**
 * Splits a host name into the set's name and the ordinal. A member without an ordinal belongs to no
 * set, and no member starts before it.
 */
function placeOf({ address }: Member): { readonly set: string; readonly number: number } {
  const match = /^([^.]*-)(\d+)(\..*)?$/.exec(address.host.toLowerCase());
  if (match === null) return { set: "", number: 0 };
  return { set: `${match[1]}${match[3] ?? ""}`, number: Number(match[2]) };
}
