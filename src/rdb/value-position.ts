// Describes the moment at which DUMPPART has frozen a collection, so that a client can apply the
// later events of RINGLET CHANGES … ELEMENTS to its copy.

import { ranksOfGroups } from "../commands/stream/group-elements.ts";
import { groupAt } from "../commands/stream/groups.ts";
import { ZERO_ID } from "../commands/stream/ids.ts";
import { StreamValue } from "../commands/stream/stream-value.ts";
import type { Database } from "../store/database.ts";
import { Elements } from "../store/elements.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { KIND } from "../store/kernel/kernel-types.ts";

/**
 * Returns the position of change streams, the kind of the value, and pairs that give the meaning of
 * the numbers in events:
 *
 *   list     the first number and the length of each run of consecutive numbers
 *   stream   the number and the name of each group
 *
 * Returns no items if events cannot continue the value.
 */
export function positionOfValue(
  store: EmbeddedStore,
  database: Database,
  key: Uint8Array,
): string[] {
  const position = store.replicated ? undefined : store.changes.position();
  if (position === undefined) return [];
  const { kind, size } = new Elements(store, database.index, store.place(key));
  let numbers: string[] | undefined;
  if (kind === KIND.list) numbers = runsOfOpenList(store, size);
  else if (kind === KIND.stream) numbers = groupsOfOpenStream(store);
  else if (kind === KIND.hash || kind === KIND.set || kind === KIND.zset) numbers = [];
  return numbers === undefined ? [] : [position, String(kind), ...numbers];
}

function runsOfOpenList({ types }: EmbeddedStore, size: number): string[] | undefined {
  const runs: [first: bigint, count: number][] = [];
  for (let rank = 0; rank < size;) {
    const count = types.listLeafAt(rank);
    if (count === 0) return undefined;
    const first = BigInt.asUintN(64, types.listLeafNumber());
    const last = runs.at(-1);
    if (last !== undefined && last[0] + BigInt(last[1]) === first) last[1] += count;
    else runs.push([first, count]);
    rank += count;
  }
  return runs.flat().map(String);
}

function groupsOfOpenStream(store: EmbeddedStore): string[] | undefined {
  const stream = StreamValue.ofOpen(store);
  const { first, count } = ranksOfGroups(stream);
  // The metadata of a stream from a ring is a sum of several elements.
  if (first > Number(stream.hasElement(ZERO_ID))) return undefined;
  return stream.readAs(first, count, groupAt).flatMap(({ number, name }) => [`${number}`, name]);
}
