/**
 * Commands that name other databases than the one of their client. Strict databases have a table of their own, so what passed between them and
 * others would be out of reach. It is refused before anything changes.
 */
import type { Arguments } from "../store/arguments.ts";
import { CommandError } from "../store/commands/command.ts";
import { DATABASES } from "../store/kernel/kernel.ts";

/** Throws CommandError for a command of a client whose database is `from`. */
type Check = (guard: CrossDatabaseGuard, from: number, args: Arguments) => void;

export class CrossDatabaseGuard {
  readonly #strict: ReadonlySet<number>;
  readonly #isThere: boolean;

  /** `strict`: the databases that are. */
  constructor(strict: ReadonlySet<number>) {
    this.#strict = strict;
    this.#isThere = strict.size > 0 && strict.size < DATABASES;
  }

  /** Whether a command could pass it, by its name in lower case. */
  concerns(fullName: string): boolean {
    return this.#isThere && CHECKS.has(fullName);
  }

  /** Throws CommandError where a command of a client in the database `from` would pass it. */
  check(from: number, fullName: string, args: Arguments): void {
    if (this.#isThere) CHECKS.get(fullName)?.(this, from, args);
  }

  /** The same for a command that a script calls, which runs in one of the two tables as a whole. */
  checkOfScript(from: number, fullName: string, args: Arguments): void {
    if (fullName !== "select") this.check(from, fullName, args);
    else if (this.#isThere && this.isBetween(from, databaseIn(args, 1))) {
      throw new CommandError(
        "ERR a script cannot use strict databases and others together; the database is the same as before",
      );
    }
  }

  /** Whether one of two databases is strict and the other is not. What is no database is refused by the command itself. */
  isBetween(one: number, other: number): boolean {
    const areDatabases = [one, other].every((index) => index >= 0 && index < DATABASES);
    return areDatabases && this.#strict.has(one) !== this.#strict.has(other);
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

/** The database that an argument names; NaN where that is no number. */
function databaseIn(args: Arguments, index: number): number {
  const text = args.text(index);
  return text.trim() === "" ? Number.NaN : Number(text);
}
