/**
 * The permission check that tickets and ACL users share. A client has one or more selectors, and
 * may run a command if one selector allows both the command and everything that it accesses.
 * A selector can be bound to databases, so every check of keys takes the database.
 */

import type { ArgumentReader } from "../../store/arguments.ts";
import type { Command } from "../../store/command.ts";
import type { Need } from "../../store/needs.ts";
import type { ReadableKeys } from "../../store/search/index-reader.ts";
import { type CommandRow, keyspaceRow } from "../command-table.ts";
import { databaseOfChannel, databasesOf, EVERY_DATABASE } from "./databases-of.ts";
import type { KeyNames } from "./key-names.ts";
import { needsOf } from "./needs-of.ts";

/** A set of commands, and the keys and channels on which they are allowed. */
export interface Selector {
  readonly read: KeyNames;
  readonly write: KeyNames;
  /** The databases to which the selector is bound. Undefined if it applies in all of them. */
  readonly databases: ReadonlySet<number> | undefined;
  /** True if the selector allows every command on keys. */
  readonly hasAllCommands: boolean;
  /** Without `args`, returns true only if the command is allowed with any arguments. */
  allows(row: CommandRow, args?: ArgumentReader): boolean;
  /** Checks the keys and channels alone. Permissions.meets() also checks the database. */
  covers(need: Need): boolean;
}

export const hasDatabase = ({ databases }: Selector, database: number): boolean =>
  databases === undefined || databases.has(database);

/** Why a command is not allowed. */
export interface Denial {
  readonly row: CommandRow;
  /** The first access that is not allowed. Undefined if the command itself is not allowed. */
  readonly need: Need | undefined;
  /** Set if a database is not allowed: its number as given, or else the name of the command. */
  readonly database?: string;
}

export abstract class Permissions {
  abstract readonly selectors: readonly Selector[];
  /** The permissions as text. scriptPermissionsOf() makes it safe to send to other members. */
  abstract readonly encoded: string;
  /** True if a script needs no check of the commands that it calls. */
  abstract readonly allowsAnyScript: boolean;
  /**
   * Returns `encoded` for these permissions minus some commands. `callable` are the rows of all
   * commands that scripts can call.
   */
  abstract encodedWithout(names: ReadonlySet<string>, callable: readonly CommandRow[]): string;
  /** Returns the error reply for a denial. */
  abstract errorOf(denial: Denial): string;

  /** True if a selector is bound to databases. */
  get isBound(): boolean {
    return this.selectors.some((one) => one.databases !== undefined);
  }

  /** Returns true if no database, key or command on keys is excluded. */
  get hasAllKeys(): boolean {
    return this.selectorsIn(EVERY_DATABASE).some(
      (one) => one.hasAllCommands && one.read.isAll && one.write.isAll,
    );
  }

  selectorsIn(database: number): Selector[] {
    return this.selectors.filter((one) => hasDatabase(one, database));
  }

  /**
   * Returns undefined if the command is allowed while `database` is selected. `isIndexChecked` is
   * true if the search engine will receive keysIn(). Otherwise a command on an index needs access
   * to all keys.
   */
  check(
    row: CommandRow,
    args: ArgumentReader,
    database: number,
    isIndexChecked = false,
  ): Denial | undefined {
    let { selectors } = this;
    if (this.isBound) {
      for (const need of databasesOf(row, args, database)) {
        const isForbidden = (one: Selector) => !one.allows(row, args);
        if (need.database === EVERY_DATABASE && selectors.every(isForbidden)) break;
        selectors = selectors.filter((one) => hasDatabase(one, need.database));
        if (selectors.length === 0) return { row, need: undefined, database: need.name };
      }
    }
    let needs: readonly Need[] | undefined;
    let furthest = -1;
    for (const selector of selectors) {
      if (!selector.allows(row, args)) continue;
      if (isIndexChecked && (row.keyspace?.readsIndex || row.keyspace?.changesIndex))
        return undefined;
      needs ??= needsOf(row, args);
      const unmet = needs.findIndex((need) => !isMet(selector, need));
      if (unmet < 0) return undefined;
      furthest = Math.max(furthest, unmet);
    }
    return { row, need: needs?.[furthest] };
  }

  /** Checks a need for keys in a database, or in EVERY_DATABASE. */
  meets(need: Need, database: number): boolean {
    return this.selectors.some((one) => hasDatabase(one, database) && one.covers(need));
  }

  /** Checks a need for channels, which belong to no database unless they carry its notifications. */
  meetsForChannel(need: Need): boolean {
    return this.selectors.some((one) => isMet(one, need));
  }

  /** Returns the permissions for the search indexes of a database. */
  keysIn(database: number): ReadableKeys {
    return {
      hasAllFrom: (name) => this.meets({ kind: "prefix", name }, database),
      indexCheckOf: (command: Command, args: ArgumentReader) => {
        const row = keyspaceRow(command, "");
        const allowing = this.selectorsIn(database).filter((one) => one.allows(row, args));
        return (prefixes) =>
          allowing.some(
            ({ read, write }) =>
              write.isAll || prefixes.every((one) => read.hasAllFrom(one) && write.hasAllFrom(one)),
          );
      },
    };
  }
}

const isForChannel = ({ kind }: Need): boolean => kind === "publish" || kind.endsWith("subscribe");

/** A pattern that names no database is allowed. Channels filters the notifications that it matches. */
function isMet(selector: Selector, need: Need): boolean {
  if (!selector.covers(need)) return false;
  if (selector.databases === undefined || !isForChannel(need)) return true;
  const database = databaseOfChannel(need.name);
  return database === undefined || selector.databases.has(database);
}

/** Checks a need for keys. Tickets and users differ only in channels and in `exists`. */
export function meetsKeyNeed(
  { read, write }: Pick<Selector, "read" | "write">,
  { kind, name }: Need,
): boolean {
  switch (kind) {
    case "read":
      return read.has(name);
    case "write":
      return write.has(name);
    case "prefix":
      return read.hasAllFrom(name);
    case "pattern":
      return read.hasAllThatFit(name);
    case "writeAll":
      return write.isAll;
    default:
      return false;
  }
}

/** Returns the reason for a denial and the name of what was denied, as in ACL LOG. */
export function describeDenial({ row, need, database }: Denial) {
  if (database !== undefined) return { reason: "database", object: database } as const;
  if (need === undefined) return { reason: "command", object: row.fullName } as const;
  return { reason: isForChannel(need) ? "channel" : "key", object: need.name } as const;
}
