// Checks whether an append-only file that cannot be replayed may be sent to a node unchanged.
//
// A server loads its file into empty databases while nothing expires. A node runs the commands next
// to its own keys, with expiry turned on, and only empties each key before its first command.

import { latin1 } from "../../base/latin1.ts";
import { keysOf } from "../../native-snapshot/commands/command-facts.ts";
import { KnownKeys } from "../../native-snapshot/commands/known-keys.ts";
import { type Command, nameOf } from "../../native-snapshot/commands/read-commands.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { nodeCommands } from "../../runtime/node/all-commands.ts";
import type { Command as KeyspaceCommand } from "../../store/command.ts";
import type { RdbFile } from "../rdb/rdb-file.ts";
import { type LoggedCommand, readLoggedCommands } from "./logged-commands.ts";
import { shown } from "./replay.ts";
import { keyword, rewrite } from "./rewrite.ts";

const COMMANDS: ReadonlyMap<string, KeyspaceCommand> = new Map(
  nodeCommands.keyspace.map((command) => [command.name, command]),
);
const WHOLE_DATABASE = /\b(flushall|flushdb|swapdb)\b/i;
const OVERWRITING = /^(del|unlink|getdel|setex|psetex|mset|restore)$/;
/** Commands that fail if their key is missing. */
const NEEDS_KEY = /^(rename|renamenx|lset|xgroup|xclaim|xsetid)$/;
const FIELD_EXPIRY = /^(hexpireat|hpexpireat|hsetex|hgetex)$/;
const AFTER_EXPIRY =
  "uses a key or field whose expiry time has passed, which the node deletes first";

/** Throws RdbError AOF_NEEDS_REWRITE if the result on a node would be wrong, or AOF_BROKEN. */
export function requireSafeUnchanged(file: RdbFile, now: number): void {
  const history = new KeyHistory(now);
  for (const { command: logged, offset } of readLoggedCommands(file.input())) {
    for (const command of rewrite(nameOf(logged), logged)) {
      const reason = reasonAgainst(command) ?? history.add({ command, offset });
      if (reason !== undefined) throw refusal(placeOf({ command: logged, offset }), reason);
    }
  }
  const [place] = history.wrong.values();
  if (place !== undefined) throw refusal(place, AFTER_EXPIRY);
}

const placeOf = ({ command, offset }: LoggedCommand): string =>
  `${shown(command)} at byte ${offset}`;

const refusal = (place: string, reason: string): RdbError =>
  new RdbError(
    "AOF_NEEDS_REWRITE",
    `it has commands that only a backend can run, so the node would have to run the whole file, but ${place} ${reason}. On the server, set aof-use-rdb-preamble no, run BGREWRITEAOF, and import the new file (with Redis 7 or later, a renamed copy of the .base.aof file)`,
  );

/** Returns why a command is unsafe wherever it is in the file, or undefined. */
function reasonAgainst(command: Command): string | undefined {
  const name = nameOf(command);
  const isScript = name === "eval" && command.length > 1;
  if (
    WHOLE_DATABASE.test(isScript ? latin1(command[1]!) : name) ||
    (name === "function" && optionAt(command, 1, /^flush$/) !== -1)
  ) {
    return "would also affect unrelated data on the node";
  }
  if (name === "move" || (name === "copy" && optionAt(command, 3, /^db$/) !== -1)) {
    return "writes to another database, where the node cannot replace the key correctly";
  }
  return undefined;
}

/** Returns the index of the first matching argument from `start` on, or -1. */
const optionAt = (command: Command, start: number, option: RegExp): number =>
  command.findIndex((_, at) => at >= start && option.test(keyword(command, at)));

/** Tracks the keys whose state on the node differs from their state on a loading server. */
class KeyHistory {
  /** The keys that have a wrong value on the node, each with the command that caused it. */
  readonly wrong = new Map<string, string>();
  readonly #now: number;
  /** Keys that the node has deleted, and that a loading server still has. */
  readonly #expired = new Set<string>();
  /** The same for the fields of each hash. */
  readonly #expiredFields = new Map<string, Set<string>>();
  /** Keys that the node has emptied already. */
  readonly #emptied = new KnownKeys(Math.floor(Math.random() * 2 ** 32));
  /** Keys that a STORE option has written. */
  readonly #stored = new Set<string>();
  #database = 0;

  constructor(now: number) {
    this.#now = now;
  }

  /** Records a command. Returns a reason if the command is unsafe whatever follows it. */
  add(logged: LoggedCommand): string | undefined {
    const { command } = logged;
    const name = nameOf(command);
    if (name === "select") this.#database = Number(keyword(command, 1));
    if (/^(select|multi|exec|function)$/.test(name)) return undefined;
    const known = COMMANDS.get(name);
    // Module commands and other unknown commands have their key first.
    const fixed = known === undefined ? command.slice(1, 2) : keysOf(command, known.keys);
    const overwrites =
      OVERWRITING.test(name) ||
      (name === "set" && optionAt(command, 3, /^(nx|xx|keepttl)$/) === -1);
    for (const key of fixed) {
      const isFirst = this.#emptied.add(this.#database, key);
      if (isFirst && !overwrites && this.#stored.has(this.#idOf(key))) {
        return "uses a key that a STORE option created, which the node would empty first";
      }
    }
    const store = /^(sort|georadius)/.test(name) ? optionAt(command, 2, /^store(dist)?$/) : -1;
    const stored = store === -1 ? [] : command.slice(store + 1, store + 2);
    for (const key of stored) this.#stored.add(this.#idOf(key));

    const scriptKeys = name === "eval" ? command.slice(3, 3 + Number(keyword(command, 2))) : [];
    const ids = [...fixed, ...stored, ...scriptKeys].map((key) => this.#idOf(key));
    const expires = this.#setsPastExpiry(name, command);
    if (overwrites || (expires && !FIELD_EXPIRY.test(name))) {
      for (const id of ids) {
        this.wrong.delete(id);
        this.#expiredFields.delete(id);
        if (expires) this.#expired.add(id);
        else this.#expired.delete(id);
      }
      return undefined;
    }
    // If a command has no fixed key positions, any argument may be a key that it reads.
    const isOpen = known === undefined || known.flags.includes("movablekeys");
    const read = isOpen ? command.slice(1).map((argument) => this.#idOf(argument)) : ids;
    if (read.some((id) => this.#expired.has(id)) && NEEDS_KEY.test(name)) return AFTER_EXPIRY;
    const isAffected =
      read.some((id) => this.#expired.has(id) || this.wrong.has(id)) ||
      (name.startsWith("h") && ids.length === 1
        ? this.#addHashCommand(name, command, ids[0]!, expires)
        : ids.length > 1 && read.some((id) => this.#expiredFields.get(id)?.size));
    if (!isAffected) return undefined;
    for (const id of ids) if (!this.wrong.has(id)) this.wrong.set(id, placeOf(logged));
    return undefined;
  }

  /** Records a command on a hash. Returns true if its result depends on an expired field. */
  #addHashCommand(name: string, command: Command, id: string, expires: boolean): boolean {
    const expired = this.#expiredFields.get(id) ?? (expires ? new Set<string>() : undefined);
    if (expired === undefined) return false;
    this.#expiredFields.set(id, expired);
    const list = /^h(set|mset|setnx|del|incrby|incrbyfloat)$/.test(name)
      ? 2
      : optionAt(command, 2, /^fields$/) + 2;
    const step = /^h(m?set|incrby)/.test(name) ? 2 : 1;
    const fields = command.filter((_, at) => at >= list && (at - list) % step === 0);
    const overwrites =
      /^h(set|mset|del|getdel)$/.test(name) ||
      (name === "hsetex" && optionAt(command.slice(0, list), 2, /^(keepttl|fnx|fxx)$/) === -1);
    for (const field of fields.map((bytes) => latin1(bytes))) {
      if (expires) expired.add(field);
      else if (expired.delete(field) && !overwrites) return true;
    }
    return false;
  }

  /** Returns whether a command gives its key, or some fields, an expiry time that has passed. */
  #setsPastExpiry(name: string, command: Command): boolean {
    const isPast = (at: number, unitMs: number) =>
      Number(keyword(command, at) || Number.NaN) * unitMs <= this.#now;
    if (/^h?p?expireat$/.test(name)) return isPast(2, name.includes("pexpire") ? 1 : 1000);
    if (name === "restore") {
      return optionAt(command, 4, /^absttl$/) !== -1 && keyword(command, 2) !== "0" && isPast(2, 1);
    }
    if (!/^(set|getex|hsetex|hgetex)$/.test(name)) return false;
    const at = optionAt(command, name === "set" ? 3 : 2, /^(exat|pxat|fields)$/);
    const option = keyword(command, at);
    return option.endsWith("xat") && isPast(at + 1, option === "pxat" ? 1 : 1000);
  }

  #idOf(key: Uint8Array): string {
    return `${this.#database} ${latin1(key)}`;
  }
}
