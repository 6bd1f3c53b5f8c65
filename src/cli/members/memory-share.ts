// Divides the --maxmemory of a machine among its members. A member's share follows the keys that it
// holds: it grows before keys arrive, and shrinks only after they have moved and been deleted.

import { placeName } from "../../cluster/placement/member.ts";
import type { ServedNode } from "../../doors/served-node.ts";

/**
 * Calls `apply` with the number by which this member must divide the machine's limit, at once and
 * after each change. `members` is the value of --members.
 */
export function followMemoryDivisor(
  served: ServedNode,
  members: number,
  apply: (divisor: number) => void,
): void {
  let current = Number.POSITIVE_INFINITY;
  const update = () => {
    const wanted = Math.min(members, divisorOf(served));
    if (wanted === current || (wanted > current && holdsMovedKeys(served))) return;
    current = wanted;
    apply(wanted);
  };
  update();
  served.node.ring!.keeper.onChange(update);
  served.node.onTick(update);
}

function divisorOf({ node, dispatcher }: ServedNode): number {
  const { topology, keeper } = node.ring!;
  const { self } = topology;
  const { comes = [], goes = [] } = keeper.document.change ?? {};
  const local = topology.members.filter(
    ({ datacenter, rack, address }) =>
      datacenter === self.datacenter && rack === self.rack && address.host === self.address.host,
  );
  const owners = local.filter(
    ({ index }) => index === self.index || !(comes.includes(index) || goes.includes(index)),
  );
  // A spare member has no slots, and a split leaves shards of different sizes.
  const shards = dispatcher.strict?.shards?.map.all ?? [];
  const slotsOf = (place: string) =>
    shards.find(({ members }) => members.includes(place))?.slots.count ?? 0;
  const ownSlots = slotsOf(placeName(self));
  const allSlots = local.reduce((sum, member) => sum + slotsOf(placeName(member)), 0);
  return ownSlots === 0 ? owners.length : Math.min(owners.length, allSlots / ownSlots);
}

/** Returns true if the member may still store keys that now belong to another member. */
function holdsMovedKeys({ node, dispatcher }: ServedNode): boolean {
  const { document, progress } = node.ring!.keeper;
  const isSplitting =
    document.split !== undefined || dispatcher.strict?.store?.hidden !== undefined;
  return document.change !== undefined || !progress.isClean || isSplitting;
}
