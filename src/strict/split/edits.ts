/** Builds the topology documents that begin, complete and cancel the split of a shard. */
import { RingletError } from "../../base/errors.ts";
import type { ShardOrigin, ShardSplit, StoredShard } from "../../cluster/membership/document.ts";
import { racksOf } from "../shards/layout.ts";
import type { SlotSpan } from "../shards/owned-slots.ts";
import type { ShardedDocument, ShardMap } from "../shards/shard-map.ts";

export interface SplitDocument extends ShardedDocument {
  readonly split?: ShardSplit | undefined;
}

const ADD_SPARES =
  "To add spare members, restart each machine with a higher --members, or start a member in each rack with --join";

/**
 * Returns the document in which one spare member of each rack joins a shard. `now` is in ms since
 * the epoch. Throws RingletError RING_REFUSED.
 */
export function begun<Document extends SplitDocument>(
  document: Document,
  map: ShardMap,
  number: number,
  now: number,
): Document {
  const shard = map.all[number];
  if (shard === undefined) {
    const last = map.all.length - 1;
    const known = last === 0 ? "the only shard is 0" : `the shards are 0 to ${last}`;
    throw notSplit(number, `there is no such shard: ${known}`);
  }
  if (shard.slots.count === 1)
    throw notSplit(number, "it has a single slot, which cannot be divided");
  const racks = [...racksOf(document.members)].filter(([, places]) =>
    places.some((place) => shard.members.includes(place)),
  );
  const sparesIn = (places: readonly string[]) => places.filter((one) => map.spare.includes(one));
  const lacking = racks.filter(([, places]) => sparesIn(places).length === 0).map(([rack]) => rack);
  if (lacking.length > 0) {
    throw notSplit(
      number,
      `the new shard needs a spare member in each rack, and there is none in ${lacking.join(", ")}. ${ADD_SPARES}`,
    );
  }
  const joining = racks.map(([, places]) => {
    const spares = sparesIn(places);
    const up = spares.find((place) => map.isUp(place));
    if (up !== undefined) return up;
    throw notSplit(number, `the spare member ${spares[0]} is down. Start it, and try again`);
  });
  if (map.leaderOf(shard) === undefined) {
    throw notSplit(number, "it has no leader. See ringlet status, and try again");
  }
  const version = document.version + 1;
  // The slots of the first shards have version 1.
  const split = { id: version + 1, shard: number, since: now };
  const shards = document.shards!.with(number, { ...document.shards![number]!, joining });
  return { ...document, version, shards, split };
}

/** Returns the document that asks the shard's leader to cancel the split. */
export function cancelling<Document extends SplitDocument>(document: Document): Document {
  const split = { ...document.split!, isCancelled: true };
  return { ...document, version: document.version + 1, split };
}

/**
 * Returns the document that records the decision of the shard's log. Without `origin`, the split was
 * cancelled and the joining members are spare again.
 */
export function ended<Document extends SplitDocument>(
  document: Document,
  origin: ShardOrigin | undefined,
): Document {
  const { id, shard } = document.split!;
  const { joining, ...before } = document.shards![shard]!;
  const shards: StoredShard[] = document.shards!.with(shard, before);
  if (origin !== undefined) {
    shards[shard] = { ...before, slots: halves(before.slots)[0], version: id };
    shards.push({ members: joining!, slots: origin.slots, version: id, origin });
  }
  return { ...document, version: document.version + 1, shards, split: undefined };
}

/** Divides ranges into the lower half of their slots, which stays, and the upper half. */
export function halves(ranges: readonly SlotSpan[]): [staying: SlotSpan[], moving: SlotSpan[]] {
  const [staying, moving]: [SlotSpan[], SlotSpan[]] = [[], []];
  let left = Math.ceil(ranges.reduce((sum, [from, to]) => sum + to - from + 1, 0) / 2);
  for (const [from, to] of ranges) {
    const cut = Math.min(to + 1, from + left);
    if (cut > from) staying.push([from, cut - 1]);
    if (cut <= to) moving.push([cut, to]);
    left -= cut - from;
  }
  return [staying, moving];
}

export const notSplit = (shard: number, why: string): RingletError =>
  new RingletError("RING_REFUSED", `shard ${shard} was not split, and nothing was changed: ${why}`);
