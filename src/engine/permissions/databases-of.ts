// Derives from a command's row and arguments which databases the command accesses.

import { parseInteger } from "../../commands/parse.ts";
import type { ArgumentReader } from "../../store/arguments.ts";
import type { CommandRow } from "../command-table.ts";

/** Stands for all databases together. Only a selector that is not bound has it. */
export const EVERY_DATABASE = -1;

/** A database that a command accesses, and its name in ACL LOG: an argument, or the command. */
export interface DatabaseNeed {
  readonly database: number;
  readonly name: string;
}

/** The commands that access all databases, apart from the administrative commands. */
const ON_EVERY_DATABASE: ReadonlySet<string> = new Set([
  "flushall",
  // A function runs with the permissions of its caller, in any database.
  ...["function|delete", "function|flush", "function|load", "function|restore", "function|stats"],
  ...["ringlet|collection", "ringlet|count-flags", "ringlet|export", "ringlet|growth"],
  "ringlet|migration",
]);

/** The commands that access the selected database, although their rows name no keys. */
const ON_SELECTED_DATABASE: ReadonlySet<string> = new Set([
  "cluster|countkeysinslot",
  ...["ringlet|get-flags", "ringlet|set-with-flags", "ringlet|sync-write"],
]);

/** Returns the databases that a command accesses if it runs in the database `selected`. */
export function databasesOf(
  row: CommandRow,
  args: ArgumentReader,
  selected: number,
): DatabaseNeed[] {
  const { fullName: name, facts } = row;
  if (name === "config|get" && asksForLimits(args)) return [];
  if (isOnEveryDatabase(row)) return [{ database: EVERY_DATABASE, name }];
  const own = { database: selected, name };
  switch (name) {
    case "select":
      return namedAt(args, 1);
    case "swapdb":
      return [...namedAt(args, 1), ...namedAt(args, 2)];
    case "move":
      return [own, ...namedAt(args, 2)];
    case "copy": {
      const all = [own];
      for (let at = 3; at + 1 < args.length; at++) {
        if (args.word(at) === "db") all.push(...namedAt(args, ++at));
      }
      return all;
    }
  }
  if (row.keyspace !== undefined) return name.endsWith("|help") ? [] : [own];
  if (facts.keys.first !== 0 || ON_SELECTED_DATABASE.has(name)) return [own];
  return facts.group !== "pubsub" && facts.needs?.(args).length ? [own] : [];
}

/** Administrative commands can reveal any key, or change the client's own permissions. */
const isOnEveryDatabase = ({ fullName, facts }: CommandRow): boolean =>
  ON_EVERY_DATABASE.has(fullName) ||
  (facts.flags.includes("admin") && fullName !== "client|no-evict");

/** Longer than any integer that a command accepts. */
const MAX_DIGITS = 32;

/** The command itself refuses an argument that cannot be a database. */
function namedAt(args: ArgumentReader, index: number): DatabaseNeed[] {
  const name = args.text(index).slice(0, MAX_DIGITS);
  const database = parseInteger(name);
  return database === undefined || database < 0n ? [] : [{ database: Number(database), name }];
}

/** Returns the database whose keyspace notifications a channel carries, if any. */
export function databaseOfChannel(channel: string): number | undefined {
  const digits = /^__key(?:space|event)@(\d+)__:/.exec(channel)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/**
 * Limits that any client may read, so that it can avoid requests that would close its connection.
 */
const LIMITS: ReadonlySet<string> = new Set(["proto-max-bulk-len", "client-query-buffer-limit"]);

/** Returns true if CONFIG GET asks for nothing but these limits. */
export function asksForLimits(args: ArgumentReader): boolean {
  for (let index = 2; index < args.length; index++) if (!LIMITS.has(args.word(index))) return false;
  return true;
}
