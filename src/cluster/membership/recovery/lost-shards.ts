/**
 * Handles the strict shards of which no member survives. Such a shard keeps its slots, and starts
 * empty on spare members. Without a spare member, it waits for the next member that joins.
 */
import type { DocumentMember, StoredShard, TopologyDocument } from "../document.ts";
import { rackOf } from "../plans.ts";

export interface LostShard extends Pick<StoredShard, "slots"> {
  readonly number: number;
  /** The spare members that take the shard over, at most one from each rack. */
  readonly heirs: DocumentMember[];
}

export function lostShardsOf(
  { shards = [] }: TopologyDocument,
  survivors: readonly DocumentMember[],
): LostShard[] {
  const lost = shards.flatMap(({ members, slots }, number): LostShard[] =>
    survivors.some(({ place }) => members.includes(place)) ? [] : [{ number, slots, heirs: [] }],
  );
  const taken = new Set(shards.flatMap(({ members, joining = [] }) => [...members, ...joining]));
  for (const spare of survivors.filter(({ place }) => !taken.has(place))) {
    const [smallest] = lost
      .filter(({ heirs }) => !heirs.map(rackOf).includes(rackOf(spare)))
      .sort((one, other) => one.heirs.length - other.heirs.length);
    smallest?.heirs.push(spare);
  }
  return lost;
}

/** Returns the document in which spare members have taken over the shards without a member. */
export function withShardHeirs(document: TopologyDocument): TopologyDocument {
  if (document.shards === undefined) return document;
  const shards = [...document.shards];
  for (const { number, heirs } of lostShardsOf(document, document.members)) {
    shards[number] = { ...shards[number]!, members: heirs.map(({ place }) => place) };
  }
  return { ...document, shards };
}
