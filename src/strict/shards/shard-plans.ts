/** Adapts the shards to a membership change, so that each keeps a member in every rack. */
import { formatHostPort } from "../../base/host-port.ts";
import type { DocumentMember, TopologyDocument } from "../../cluster/membership/document.ts";
import { refused } from "../../cluster/membership/edits.ts";
import { type MemberPlan, rackOf } from "../../cluster/membership/plans.ts";
import { STRICT_GROUP } from "../../group/default-group.ts";

/**
 * Returns the document that starts a change, with the members that enter a shard. `isUp` tests a
 * member by its place. Throws RingletError RING_REFUSED.
 */
export function withShardMembers(
  document: TopologyDocument,
  plan: MemberPlan,
  isUp: (place: string) => boolean,
): TopologyDocument {
  const { comes, goes, lost = [] } = document.change!;
  const byPlace = new Map(document.members.map((member) => [member.place, member]));
  const stays = ({ index }: DocumentMember) => !goes.includes(index);
  const staying = document.members.filter(stays);
  const stored = document.shards!;
  const shards = stored.map(({ members }) => members.flatMap((place) => byPlace.get(place) ?? []));
  const taken = new Set(stored.flatMap(({ members, joining = [] }) => [...members, ...joining]));
  const isNew = ({ index }: DocumentMember) => comes.includes(index);
  const enter = (shard: DocumentMember[], member: DocumentMember): void => {
    shard.push(member);
    taken.add(member.place);
  };
  const hasRack = (shard: readonly DocumentMember[], rack: string) =>
    shard.some((member) => stays(member) && rackOf(member) === rack);

  for (const [number, shard] of shards.entries()) {
    // Only a recovery leaves a shard without members, and the operator has accepted that loss.
    if (shard.length === 0) continue;
    if (shard.some((one) => stays(one) || isUp(one.place)) || lost.includes(STRICT_GROUP)) continue;
    throw refused(
      `all members of shard ${number} are down, and its data would be lost. Start them again, or accept the loss with --lose-group ${STRICT_GROUP}`,
    );
  }
  for (const [at, { instead }] of plan.comes.entries()) {
    const shard = shards.find((members) => members.some(({ index }) => index === instead));
    if (shard !== undefined) enter(shard, staying.find(({ index }) => index === comes[at])!);
  }
  for (const member of staying.filter((one) => isNew(one) && !taken.has(one.place))) {
    const shard =
      shards.find(({ length }) => length === 0) ??
      shards.find((members) => !hasRack(members, rackOf(member)));
    if (shard !== undefined) enter(shard, member);
  }
  for (const [number, shard] of shards.entries()) {
    for (const going of shard.filter((member) => !stays(member))) {
      const mates = staying.filter((member) => rackOf(member) === rackOf(going));
      // The operator has accepted the loss of a whole rack with --lose-copy.
      if (hasRack(shard, rackOf(going)) || (mates.length === 0 && shard.some(stays))) continue;
      const spare = mates.find(({ place }) => !taken.has(place));
      if (spare === undefined) {
        throw refused(
          `${formatHostPort(going.address)} is a member of shard ${number}, and rack ${going.rack} has no spare member to take its place. Use ringlet member replace, or first let another member join that rack`,
        );
      }
      enter(shard, spare);
    }
  }
  return {
    ...document,
    shards: stored.map((shard, number) => ({
      ...shard,
      members: shards[number]!.map(({ place }) => place),
    })),
  };
}
