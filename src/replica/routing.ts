/** Decides which commands the copy can answer, and tracks the keys of writes in flight. */
import { READ_COMMANDS } from "../base/generated/commands.ts";
import { wordsOf } from "../client/parsed-command.ts";
import type { CommandArgument } from "../client/pipelined-client.ts";
import { mayBlock } from "../client/shared-commands.ts";
import { type CommandRow, fitsArity, keyspaceRow } from "../engine/command-table.ts";
import { findKeyIndexes } from "../store/key-indexes.ts";
import { localCommands } from "./local-commands.ts";

export type Command = readonly CommandArgument[];

/** A read whose keys are all under the prefixes. */
export interface LocalRead {
  readonly command: Command;
  readonly row: CommandRow<never>;
  /** One character per byte. */
  readonly keys: readonly string[];
}

const READS: ReadonlySet<string> = new Set(READ_COMMANDS);
/** The writes that change keys which they do not name. */
const OF_ALL_KEYS = /^(flushdb|flushall|swapdb)$/;
const NOT_ASCII = /[^\0-\x7f]/;
/** A command with a longer argument is never run locally, so such a key needs no tracking. */
const MAX_KEY_BYTES = 64 * 1024;

export class Routing {
  /** By name, in lower case and in upper case. */
  readonly #rows = new Map<unknown, CommandRow<never>>();
  /** One character per byte. */
  readonly #prefixes: readonly string[];
  /** The number of writes in flight for each key, and for all keys. */
  readonly #writes = new Map<string, number>();
  #writesOfAll = 0;

  constructor(prefixes: readonly string[]) {
    this.#prefixes = wordsOf(prefixes);
    for (const command of localCommands) {
      const row = keyspaceRow(command, "");
      this.#rows.set(command.name, row).set(command.name.toUpperCase(), row);
    }
  }

  /** Returns undefined if only the server can run the command, or if the command is invalid. */
  plan(command: Command): LocalRead | undefined {
    const name = command[0];
    const row = this.#rows.get(name) ?? this.#rows.get(String(name).toLowerCase());
    if (row === undefined || !fitsArity(row.facts, command.length)) return undefined;
    try {
      const { findKeys, facts } = row;
      if (findKeys !== undefined && mayBlock(row.fullName, command)) return undefined;
      const finder = { keys: facts.keys, findKeys };
      const keys: string[] = [];
      for (const index of findKeyIndexes(finder, command.length, () => wordsOf(command))) {
        const key = wordOf(command[index]!);
        if (!this.#covers(key)) return undefined;
        keys.push(key);
      }
      return keys.length === 0 ? undefined : { command, row, keys };
    } catch {
      // The connection reports what is wrong with the arguments.
      return undefined;
    }
  }

  /** Returns true if the read must follow a write of this client that has no reply yet. */
  isAfterWrite({ keys }: LocalRead): boolean {
    if (this.#writesOfAll !== 0) return true;
    return this.#writes.size !== 0 && keys.some((key) => this.#writes.has(key));
  }

  /**
   * Records the commands as in flight, and returns a function that ends that. Call it only once.
   * Without the rows of the commands that write, every argument under a prefix counts as a key.
   */
  track(commands: readonly Command[]): () => void {
    const keys: string[] = [];
    let ofAll = 0;
    for (const command of commands) {
      const name = String(command[0]).toLowerCase();
      if (OF_ALL_KEYS.test(name)) ofAll = 1;
      else if (!READS.has(name)) this.#collectKeys(command, keys);
    }
    const count = (step: 1 | -1) => {
      this.#writesOfAll += step * ofAll;
      for (const key of keys) {
        const writes = (this.#writes.get(key) ?? 0) + step;
        if (writes === 0) this.#writes.delete(key);
        else this.#writes.set(key, writes);
      }
    };
    count(1);
    return () => count(-1);
  }

  #collectKeys(command: Command, keys: string[]): void {
    try {
      for (let at = 1; at < command.length; at++) {
        const argument = command[at]!;
        const { length, byteLength = length } = argument as Uint8Array;
        if (byteLength > MAX_KEY_BYTES) continue;
        const word = wordOf(argument);
        if (this.#covers(word)) keys.push(word);
      }
    } catch {
      // A command with an invalid argument is not sent.
    }
  }

  #covers(key: string): boolean {
    for (const prefix of this.#prefixes) if (key.startsWith(prefix)) return true;
    return false;
  }
}

/** Returns an argument with one character per byte. Throws RingletError BAD_ARGUMENT. */
const wordOf = (argument: CommandArgument): string =>
  typeof argument === "string" && !NOT_ASCII.test(argument) ? argument : wordsOf([argument])[0]!;
