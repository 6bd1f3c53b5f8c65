// Patches a list. Redis cannot insert or remove at a rank, so a change in the middle first writes
// a unique marker there.

import { randomUUID } from "node:crypto";
import type { Words } from "../../../native-snapshot/commands/command-words.ts";
import { bytesOf, numberOf } from "../../../native-snapshot/commands/reply-values.ts";
import type { ElementChanges } from "./element-changes.ts";
import { lengthOf, type Run, type Splice, splicesOf } from "./list-numbers.ts";
import { commandsEndingWith, type PatchedKey, type Patcher, requirePatch } from "./patcher.ts";

export class ListPatcher implements Patcher {
  #runs: readonly Run[];

  /** Takes the pairs of rdb/value-position.ts. */
  constructor(pairs: readonly (readonly [string, string])[]) {
    this.#runs = pairs.map(([first, count]) => ({
      from: BigInt(first),
      to: BigInt(first) + BigInt(count),
    }));
  }

  async apply({ runs }: ElementChanges, copy: PatchedKey): Promise<void> {
    const { key } = copy;
    const length = lengthOf(this.#runs);
    const { splices, after } = splicesOf(this.#runs, runs);
    this.#runs = after;
    const last = splices.at(-1);
    const tail = last !== undefined && last.rank + last.removed === length && splices.pop();
    const head = splices[0]?.rank === 0 && splices.shift();
    const replies = await copy.run([
      ...(tail ? tailCommands(key, tail) : []),
      ...(await middleCommands(copy, splices)),
      ...(head ? headCommands(key, head) : []),
      ["LLEN", key],
    ]);
    requirePatch(numberOf(replies.at(-1)) === lengthOf(after));
  }
}

function tailCommands(key: Uint8Array, { rank, removed, items }: Splice): Words[] {
  const removal = rank === 0 ? ["UNLINK", key] : ["LTRIM", key, "0", `${rank - 1}`];
  return [...(removed === 0 ? [] : [removal]), ...commandsEndingWith(["RPUSH", key], items)];
}

function headCommands(key: Uint8Array, { removed, items }: Splice): Words[] {
  const removals = removed === 0 ? [] : [["LTRIM", key, `${removed}`, "-1"]];
  return [...removals, ...commandsEndingWith(["LPUSH", key], items.toReversed())];
}

/** Works from the tail to the head, so that the ranks stay valid. */
async function middleCommands(copy: PatchedKey, splices: readonly Splice[]): Promise<Words[]> {
  const { key } = copy;
  const [gone, pivot] = [randomUUID(), randomUUID()];
  const commands: Words[] = [];
  const set = (rank: number, item: Words[number]) => commands.push(["LSET", key, `${rank}`, item]);
  let goneCount = 0;
  for (const { rank, removed, items } of (await withPivots(copy, splices)).toReversed()) {
    const last = removed - 1;
    for (let at = 0; at < last; at++) set(rank + at, items[at] ?? gone);
    goneCount += Math.max(0, removed - items.length);
    if (items.length <= removed) {
      set(rank + last, items[last] ?? gone);
      continue;
    }
    set(rank + last, pivot);
    for (const item of items.slice(last, -1))
      commands.push(["LINSERT", key, "BEFORE", pivot, item]);
    set(rank + items.length - 1, items.at(-1)!);
  }
  if (goneCount > 0) commands.push(["LREM", key, `${goneCount}`, gone]);
  return commands;
}

/** Extends each splice that only inserts, so that it also replaces the element before it. */
async function withPivots({ key, run }: PatchedKey, splices: readonly Splice[]): Promise<Splice[]> {
  const inserting = splices.filter(({ removed }) => removed === 0);
  const previous = await run(inserting.map(({ rank }) => ["LINDEX", key, `${rank - 1}`]));
  let next = 0;
  return splices.map((splice) =>
    splice.removed > 0
      ? splice
      : { rank: splice.rank - 1, removed: 1, items: [bytesOf(previous[next++]), ...splice.items] },
  );
}
