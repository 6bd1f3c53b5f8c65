/** Finds the hash slot of a command. In strict shards, all keys of a command must be in one slot. */
import { keySlot } from "../../base/key-slot.ts";
import { latin1 } from "../../base/latin1.ts";
import { patternsIn } from "../../cluster/command-keys.ts";
import { memcachedCommands } from "../../commands/memcached/index.ts";
import type { CommandRow, CommandTable } from "../../engine/command-table.ts";
import { CommandError } from "../../store/command.ts";
import { keyIndexes } from "../../store/key-indexes.ts";

export type KeyedRow = Pick<CommandRow, "facts" | "fullName" | "findKeys">;

/** The text of Redis Cluster, which some clients match. */
export const CROSSSLOT = "CROSSSLOT Keys in request don't hash to the same slot";

const [STAR, OPEN, CLOSE] = [42, 123, 125];
/** The index of the number of keys in EVAL and FCALL. */
const KEY_COUNT_AT = 2;
/** The internal commands of the memcached listener, which a table does not find by name. */
const ITEM_ROWS: ReadonlyMap<string, KeyedRow> = new Map(
  memcachedCommands.map((facts) => [
    facts.name,
    { facts, fullName: facts.name, findKeys: undefined },
  ]),
);

/**
 * Returns the slot of a command, or undefined if it has no keys. `words` includes the command name.
 * Throws CommandError CROSSSLOT.
 */
export function slotOf(row: KeyedRow, words: readonly Uint8Array[]): number | undefined {
  let slot: number | undefined;
  for (const index of indexesOf(row, words)) slot = sameSlot(slot, keySlot(words[index]!));
  if (slot !== undefined && sorts(row)) requirePatternsIn(slot, words);
  return slot;
}

/** Returns the slot that two sets of keys share. Throws CommandError CROSSSLOT. */
export function sameSlot(one: number | undefined, other: number | undefined): number | undefined {
  if (one === undefined || other === undefined || one === other) return one ?? other;
  throw new CommandError(CROSSSLOT);
}

/** Returns the row of a command or of its subcommand, or undefined if the command is unknown. */
export function rowOf(
  table: Pick<CommandTable, "get">,
  words: readonly Uint8Array[],
): KeyedRow | undefined {
  const name = latin1(words[0]!).toLowerCase();
  const row = table.get(name);
  if (row === undefined) return ITEM_ROWS.get(name);
  if (row.subcommands === undefined || words.length < 2) return row;
  return row.subcommands.get(latin1(words[1]!).toLowerCase());
}

/** Returns true if a command may read keys that its patterns name. */
export const sorts = ({ fullName }: Pick<KeyedRow, "fullName">): boolean =>
  fullName === "sort" || fullName === "sort_ro";

function indexesOf({ facts, findKeys }: KeyedRow, words: readonly Uint8Array[]): number[] {
  // The arguments of a script can be large, so they are not converted to text.
  if (facts.group === "scripting" && findKeys !== undefined) {
    return findKeys(words.map((word, index) => (index === KEY_COUNT_AT ? latin1(word) : "")));
  }
  return keyIndexes({ keys: facts.keys, findKeys }, words);
}

function requirePatternsIn(slot: number, words: readonly Uint8Array[]): void {
  for (const pattern of patternsIn(words)) {
    const start = pattern.subarray(0, pattern.indexOf(STAR));
    const open = start.indexOf(OPEN);
    const hasTag = open >= 0 && start.indexOf(CLOSE, open) > open + 1;
    if (hasTag && keySlot(start) === slot) continue;
    throw new CommandError(
      "CROSSSLOT a BY or GET pattern of SORT may name keys of other slots; nothing was run. Put the hash tag of the sorted key before the * of each pattern",
    );
  }
}
