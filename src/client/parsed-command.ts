/** Finds the keys of a command, and whether it writes, for clients that have the command table. */

import { RingletError } from "../base/errors.ts";
import { latin1 } from "../base/latin1.ts";
import { copyArguments, writeRequest } from "../codec/request-writer.ts";
import { type CommandRow, type CommandTable, fitsArity } from "../engine/command-table.ts";
import { unknownSubcommand, wrongArity } from "../store/command.ts";
import { findKeyIndexes } from "../store/key-indexes.ts";
import { notSent } from "./not-sent.ts";
import type { CommandArgument } from "./pipelined-client.ts";

/** A command's name and arguments, with one character per byte. Keys have the same form. */
export type Words = readonly string[];

export interface ParsedCommand {
  readonly row: CommandRow;
  readonly words: Words;
  readonly keys: readonly string[];
  readonly isWrite: boolean;
}

/** Copies the arguments of a command. Throws RingletError BAD_ARGUMENT. */
export function wordsOf(command: readonly CommandArgument[]): Words {
  try {
    // The request writer has the errors for something that is not a command.
    if (!Array.isArray(command) || command.length === 0) writeRequest(command);
    return copyArguments(command).map((word) => (typeof word === "string" ? word : latin1(word)));
  } catch (error) {
    throw notSent(error);
  }
}

/**
 * Looks up a command. Returns undefined if the table does not have it. Throws RingletError ERR for an
 * unknown subcommand or a wrong number of arguments.
 */
export function parseCommand(table: CommandTable, words: Words): ParsedCommand | undefined {
  const name = words[0]!.toLowerCase();
  const parent = name.includes("|") ? undefined : table.get(name);
  if (parent === undefined) return undefined;
  const hasSubcommand = parent.subcommands !== undefined && words.length > 1;
  const row = hasSubcommand ? parent.subcommands!.get(words[1]!.toLowerCase()) : parent;
  if (row === undefined) throw new RingletError("ERR", unknownSubcommand(name, words[1]!).message);
  if (!fitsArity(row.facts, words.length)) {
    throw new RingletError("ERR", wrongArity(row.fullName).message);
  }
  const keys = keysOf(row, words);
  const isWrite = row.write && !(STORES.has(row.fullName) && keys.length === 1);
  return { row, words, keys, isWrite };
}

/** Returns true if a command may block. Without BLOCK, XREAD is an ordinary read. */
export const isBlocking = ({ row, words, keys }: ParsedCommand): boolean =>
  row.fullName === "xread"
    ? words.slice(0, -2 * keys.length).some((word) => word.toLowerCase() === "block")
    : row.facts.flags.includes("blocking");

/** Commands that have the write flag, but only read unless they are given a key to STORE in. */
const STORES: ReadonlySet<string> = new Set(["sort", "georadius", "georadiusbymember"]);

function keysOf({ facts, findKeys }: CommandRow, words: Words): string[] {
  const indexes = findKeyIndexes({ keys: facts.keys, findKeys }, words.length, () => words);
  return indexes.flatMap((index) => words[index] ?? []);
}
