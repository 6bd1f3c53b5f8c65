/**
 * Derives the shards of a new cluster from its members. Members of different releases must derive
 * the same shards, so these rules must not change.
 */
import { SLOTS } from "../../base/key-slot.ts";
import type { DocumentMember, StoredShard } from "../../cluster/membership/document.ts";

export type PlacedMember = Pick<DocumentMember, "place" | "datacenter" | "rack">;

/**
 * Returns as many shards as the smallest rack has members, with equal shares of the slots. Shard n
 * consists of the n-th member of each rack. `members` must be sorted by index.
 */
export function firstShards(members: readonly PlacedMember[]): StoredShard[] {
  const racks = [...racksOf(members).values()];
  const count = Math.min(...racks.map(({ length }) => length));
  const startOf = (shard: number) => Math.ceil((shard * SLOTS) / count);
  return Array.from({ length: count }, (_, shard) => ({
    members: racks.map((rack) => rack[shard]!),
    slots: [[startOf(shard), startOf(shard + 1) - 1]],
    version: 1,
  }));
}

/** Returns the places of the members of each rack. The racks are sorted by "datacenter/rack". */
export function racksOf(members: readonly PlacedMember[]): ReadonlyMap<string, readonly string[]> {
  const racks = new Map<string, string[]>();
  for (const { place, datacenter, rack } of members) {
    const name = `${datacenter}/${rack}`;
    racks.set(name, [...(racks.get(name) ?? []), place]);
  }
  return new Map([...racks].sort(([one], [other]) => (one < other ? -1 : 1)));
}
