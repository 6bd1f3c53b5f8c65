// Derives from a command's row and arguments what the command accesses.

import { listOf } from "../../base/list-of.ts";
import type { ArgumentReader } from "../../store/arguments.ts";
import { findKeyIndexes } from "../../store/key-indexes.ts";
import { type Need, READS_ALL, WRITES_ALL } from "../../store/needs.ts";
import type { CommandRow } from "../command-table.ts";
import { keyFlagsOf } from "./key-flags.ts";

export function needsOf(row: CommandRow, args: ArgumentReader): readonly Need[] {
  const { facts, keyspace } = row;
  if (facts.needs !== undefined) return facts.needs(args);
  if (keyspace?.pattern !== undefined) return [{ kind: "pattern", name: keyspace.pattern(args) }];
  if (facts.keys.first === 0 && row.findKeys === undefined) {
    // A command on keys that names none may access any key.
    if (keyspace === undefined || !(row.write || row.reads)) return [];
    return [row.write ? WRITES_ALL : READS_ALL];
  }
  const options = optionsOf(row, args);
  const needs = keyIndexesOf(row, args).flatMap((index, position) =>
    kindsOf(keyFlagsOf(row, position, options)).map((kind) => ({ kind, name: args.text(index) })),
  );
  const patterns = keyspace?.patterns?.(args) ?? [];
  return [...needs, ...patterns.map((name) => ({ kind: "pattern", name }) as const)];
}

/** Returns what a key with Redis's key flags needs. */
export function kindsOf(flags: readonly string[]): Need["kind"][] {
  if (flags.includes("RO")) return [flags.includes("access") ? "read" : "exists"];
  return flags.includes("access") ? ["read", "write"] : ["write"];
}

/** Returns the indexes of the key arguments. The command starts at the argument `start`. */
export function keyIndexesOf(
  { facts, findKeys }: CommandRow,
  args: Pick<ArgumentReader, "length" | "text">,
  start = 0,
): number[] {
  const length = args.length - start;
  const texts = () => listOf(length, (index) => args.text(start + index));
  return findKeyIndexes({ keys: facts.keys, findKeys }, length, texts).map((at) => start + at);
}

/** The index of SET's first option, after the command name, the key and the value. */
const FIRST_OPTION = 3;

/** Returns the options that change the flags of a command's keys. */
function optionsOf({ fullName }: CommandRow, args: ArgumentReader): string[] {
  const length = fullName === "set" ? args.length - FIRST_OPTION : 0;
  return Array.from({ length }, (_, index) => args.word(FIRST_OPTION + index));
}
