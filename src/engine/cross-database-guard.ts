/**
 * Refuses commands that span strict and non-strict databases. Strict databases have their own
 * table, so data moved from one kind to the other would be unreachable. Such a command is refused
 * before it changes anything.
 */

import type { Arguments } from "../store/arguments.ts";
import { CommandError } from "../store/command.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { isStrictIn } from "../store/strict-setting.ts";

/** Throws CommandError if the command must be refused. `from` is the client's selected database. */
type Check = (guard: CrossDatabaseGuard, from: number, args: Arguments) => void;

export class CrossDatabaseGuard {
  readonly #strict: ReadonlySet<number>;

  /** `strict` holds the indexes of the strict databases. Its owner may change it. */
  constructor(strict: ReadonlySet<number>) {
    this.#strict = strict;
  }

  get #isThere(): boolean {
    return this.#strict.size > 0 && this.#strict.size < DATABASES;
  }

  /** Returns true if the command needs check(). `fullName` is in lower case. */
  concerns(fullName: string): boolean {
    return this.#isThere && CHECKS.has(fullName);
  }

  /**
   * Throws CommandError if the command, run in database `from`, would span both kinds of database.
   */
  check(from: number, fullName: string, args: Arguments): void {
    if (this.#isThere) CHECKS.get(fullName)?.(this, from, args);
  }

  /**
   * Like check(), for a command called by a script. A script runs entirely in one table, so SELECT
   * is checked too.
   */
  checkOfScript(from: number, fullName: string, args: Arguments): void {
    if (fullName !== "select") this.check(from, fullName, args);
    else if (this.#isThere && this.isBetween(from, databaseIn(args, 1))) {
      throw new CommandError(
        "ERR a script cannot use strict databases and others together; the database is the same as before",
      );
    }
  }

  /**
   * Returns true if exactly one of the two databases is strict. Returns false for an invalid index,
   * which the command itself refuses.
   */
  isBetween(one: number, other: number): boolean {
    const areDatabases = [one, other].every((index) => index >= 0 && index < DATABASES);
    return areDatabases && this.#strict.has(one) !== this.#strict.has(other);
  }
}

/**
 * The guard for scripts in the Raft log. An entry must have the same effect on every member and in
 * every replay, so the verdict cannot depend on when a member learned that a database became
 * strict. A script in such a database is therefore confined to that database.
 */
export class LogScriptGuard extends CrossDatabaseGuard {
  readonly #initial: ReadonlySet<number>;

  /** `initial` holds the databases that --strict has made strict. */
  constructor(initial: ReadonlySet<number>) {
    super(initial);
    this.#initial = initial;
  }

  override concerns(fullName: string): boolean {
    return this.#initial.size < DATABASES && CHECKS.has(fullName);
  }

  override checkOfScript(from: number, fullName: string, args: Arguments): void {
    if (isStrictIn(this.#initial, from)) super.checkOfScript(from, fullName, args);
    else if (fullName === "select" || CHECKS.has(fullName)) {
      try {
        new CrossDatabaseGuard(new Set([from])).checkOfScript(from, fullName, args);
      } catch {
        throw new CommandError(
          `ERR database ${from} was made strict while the cluster was running, so its scripts cannot use other databases; this command was not run`,
        );
      }
    }
  }
}

const CHECKS: ReadonlyMap<string, Check> = new Map<string, Check>([
  [
    "flushall",
    () => {
      throw new CommandError(
        "ERR FLUSHALL does not work on a node where only some databases are strict; nothing was removed. Use FLUSHDB in each database",
      );
    },
  ],
  [
    "copy",
    (guard, from, args) => {
      let target = from;
      for (let index = 3; index < args.length; index++) {
        if (args.word(index) === "db" && index + 1 < args.length)
          target = databaseIn(args, ++index);
      }
      if (!guard.isBetween(from, target)) return;
      throw new CommandError(
        "ERR COPY cannot copy between a strict database and another one; nothing was copied",
      );
    },
  ],
  [
    "move",
    (guard, from, args) => {
      if (!guard.isBetween(from, databaseIn(args, 2))) return;
      throw new CommandError(
        "ERR MOVE cannot move a key between a strict database and another one; nothing was moved. Read it here, write it there, and delete it",
      );
    },
  ],
  [
    "swapdb",
    (guard, from, args) => {
      const [first, second] = [databaseIn(args, 1), databaseIn(args, 2)];
      if (guard.isBetween(first, second)) {
        throw new CommandError(
          "ERR SWAPDB cannot swap a strict database and another one; nothing was changed",
        );
      }
      if (!guard.isBetween(from, first) || Number.isNaN(second)) return;
      throw new CommandError(
        `ERR SWAPDB does not reach these databases from database ${from}, because only one of the two kinds is strict; nothing was changed. Send SELECT ${first} first`,
      );
    },
  ],
]);

/** Returns the database index in an argument, or NaN if the argument is not a number. */
function databaseIn(args: Arguments, index: number): number {
  const text = args.text(index);
  return text.trim() === "" ? Number.NaN : Number(text);
}
