// Patches a stream. New entries are added first and removed entries last, because XCLAIM needs the
// entry of a pending ID.

import { latin1 } from "../../../base/latin1.ts";
import { STREAM_BYTES } from "../../../base/layouts/collections.ts";
import { stringOf } from "../../../codec/resp-value.ts";
import {
  after,
  formatId,
  laterOf,
  parseId,
  type StreamId,
  ZERO_ID,
} from "../../../commands/stream/ids.ts";
import { readItems } from "../../../commands/stream/items.ts";
import { factsPartOf } from "../../../commands/stream/stream-value.ts";
import type { Words } from "../../../native-snapshot/commands/command-words.ts";
import { itemsOf, numberOf } from "../../../native-snapshot/commands/reply-values.ts";
import type { ElementChanges } from "./element-changes.ts";
import { GroupChanges } from "./group-changes.ts";
import { commandsEndingWith, type PatchedKey, type Patcher, requirePatch } from "./patcher.ts";

type Facts = ReturnType<typeof factsPartOf>;

export class StreamPatcher implements Patcher {
  /** The names of the groups by their numbers, with one character for each byte. */
  readonly #groups: Map<number, string>;

  /** Takes the pairs of rdb/value-position.ts. */
  constructor(pairs: readonly (readonly [string, string])[]) {
    this.#groups = new Map(pairs.map(([number, name]) => [Number(number), name]));
  }

  async apply({ named }: ElementChanges, copy: PatchedKey): Promise<void> {
    const groups = new GroupChanges(this.#groups);
    const additions: Words[] = [];
    const removed: StreamId[] = [];
    let facts: Facts | undefined;
    for (const change of named) {
      const { value } = change;
      const name = latin1(change.name);
      if (name.length !== STREAM_BYTES.id) groups.add(name, change);
      else if (name === ZERO_ID) facts = factsPartOf({ name, value: value! });
      else if (value === undefined) removed.push(name);
      else additions.push(["XADD", copy.key, formatId(name), ...readItems(value)]);
    }
    await copy.run(additions);
    await groups.applyDeliveries(copy);
    if (facts !== undefined) {
      await removeEntries(copy, removed, facts);
      await setFacts(copy, facts);
    } else requirePatch(removed.length === 0);
    // A server limits the counter of a group to the number of entries added.
    await groups.applyPositions(copy);
  }
}

/** XDEL raises the highest deleted ID, so the entries above that ID must have been trimmed. */
async function removeEntries({ key, run }: PatchedKey, ids: readonly StreamId[], facts: Facts) {
  const deleted = ids.filter((id) => id <= facts.maxDeletedId);
  const commands = commandsEndingWith(["XDEL", key], deleted.map(formatId));
  if (deleted.length < ids.length) {
    const first = after(ids.reduce(laterOf));
    const limit = first === undefined ? ["MAXLEN", "0"] : ["MINID", formatId(first)];
    commands.push(["XTRIM", key, ...limit]);
  }
  const counts = await run(commands);
  requirePatch(counts.reduce((sum, count) => sum + numberOf(count), 0) === ids.length);
}

async function setFacts({ key, run }: PatchedKey, { lastId, maxDeletedId, removed }: Facts) {
  const [length, newest] = await run([
    ["XLEN", key],
    ["XREVRANGE", key, "+", "-", "COUNT", "1"],
  ]);
  const [topId] = itemsOf(itemsOf(newest)[0]);
  const last = formatId(laterOf(lastId, topId === undefined ? ZERO_ID : parseId(stringOf(topId))!));
  const added = `${removed + numberOf(length)}`;
  await run([["XSETID", key, last, "ENTRIESADDED", added, "MAXDELETEDID", formatId(maxDeletedId)]]);
}
