/** Describes the shards and the progress of a split for operators. */

import type { ShardSplit } from "../../cluster/membership/document.ts";
import type { DescribedShards, DescribedSplit } from "../../group/status/described-shards.ts";
import { OwnedSlots } from "../shards/owned-slots.ts";
import type { ShardMap } from "../shards/shard-map.ts";
import { halves } from "./edits.ts";
import type { ShardReports } from "./reports.ts";

export interface ShardsView {
  readonly map: ShardMap;
  readonly reports: ShardReports;
  readonly split: ShardSplit | undefined;
  readonly databases: string;
  addressOf(place: string): string;
}

export function describeShards(view: ShardsView): DescribedShards {
  const { map, reports, split, databases, addressOf } = view;
  const all = map.all.map((shard) => {
    const leader = map.leaderOf(shard);
    const { keys = null, bytes = null, cleaned, timeOffset } = reports.of(leader)?.leads ?? {};
    return {
      slots: String(shard.slots),
      members: shard.members.map(addressOf),
      leader: leader === undefined ? null : addressOf(leader),
      keys,
      bytes,
      cleaned,
      timeOffset,
    };
  });
  const joining = map.all.flatMap((shard) => shard.joining);
  const spare = map.spare.filter((place) => !joining.includes(place)).map(addressOf);
  return { databases, all, spare, split: split && describeSplit(view, split) };
}

function describeSplit(
  { map, reports, addressOf }: ShardsView,
  { id, shard, since, isCancelled }: ShardSplit,
): DescribedSplit {
  const { joining, slots } = map.all[shard]!;
  const members = joining.map((place) => {
    const report = reports.of(place)?.copies;
    const copy = report?.split === id ? report : undefined;
    const state = copy?.isReady === true ? "ready" : map.isUp(place) ? "copying" : "down";
    return { address: addressOf(place), state, bytes: copy?.bytes ?? 0 } as const;
  });
  const isCopied = members.every(({ state }) => state === "ready");
  return {
    shard,
    slots: String(new OwnedSlots(map.all.length, id, halves(slots.ranges)[1])),
    since,
    step: isCancelled === true ? "cancelling" : isCopied ? "switching" : "copying",
    members,
  };
}
