/** The command, key, channel and database rules of an ACL user, or of one of its selectors. */

import type { ArgumentReader } from "../../store/arguments.ts";
import type { Need } from "../../store/needs.ts";
import type { CommandRow } from "../command-table.ts";
import { categoriesOf } from "./categories.ts";
import { KeyNames } from "./key-names.ts";
import {
  type Denial,
  describeDenial,
  meetsKeyNeed,
  Permissions,
  type Selector,
} from "./permissions.ts";

/** Rules as plain data. Patterns have one character per byte. */
export interface SelectorRules {
  /** Rules such as "+get", "-@admin" and "+select|0", after "+@all" or "-@all". The last match wins. */
  readonly commands: readonly string[];
  readonly keys: readonly (readonly [pattern: string, access: "R" | "W" | "RW"])[];
  readonly channels: readonly string[];
  /** In ascending order. Absent if the rules apply in all databases. */
  readonly databases?: readonly number[];
}

export class UserSelector implements Selector {
  readonly read: KeyNames;
  readonly write: KeyNames;
  readonly channels: KeyNames;
  readonly databases: ReadonlySet<number> | undefined;
  readonly hasAllCommands: boolean;
  readonly #commands: readonly string[];
  readonly #verdicts = new WeakMap<CommandRow, boolean>();

  constructor({ commands, keys, channels, databases }: SelectorRules) {
    const keysWith = (letter: string) =>
      keys.filter(([, access]) => access.includes(letter)).map(([pattern]) => pattern);
    this.read = new KeyNames(keysWith("R"), "glob");
    this.write = new KeyNames(keysWith("W"), "glob");
    this.channels = new KeyNames(channels, "glob");
    this.databases = databases && new Set(databases);
    this.hasAllCommands = commands.every((rule) => rule.startsWith("+"));
    this.#commands = commands;
  }

  get hasEverything(): boolean {
    if (this.databases !== undefined) return false;
    return this.hasAllCommands && this.read.isAll && this.write.isAll && this.channels.isAll;
  }

  allows(row: CommandRow, args?: ArgumentReader): boolean {
    if (row.noAuth || row.facts.isForAnyUser) return true;
    let verdict = this.#verdicts.get(row);
    if (verdict === undefined) {
      verdict = this.#lastMatch(row, undefined);
      this.#verdicts.set(row, verdict);
    }
    return verdict || (args !== undefined && args.length > 1 && this.#lastMatch(row, args.word(1)));
  }

  #lastMatch(row: CommandRow, firstArgument: string | undefined): boolean {
    const { fullName } = row;
    const names = ["@all", fullName, fullName.replace(/\|.*/, "")];
    if (firstArgument !== undefined) names.push(`${fullName}|${firstArgument}`);
    names.push(...categoriesOf(row).map((category) => `@${category}`));
    return this.#commands.findLast((rule) => names.includes(rule.slice(1)))![0] === "+";
  }

  covers(need: Need): boolean {
    const { channels, read, write } = this;
    switch (need.kind) {
      case "exists":
        return read.has(need.name) || write.has(need.name);
      case "publish":
      case "subscribe":
        return channels.has(need.name);
      case "psubscribe":
        // As in Redis, the pattern must be one of the user's own.
        return channels.isAll || channels.written.includes(need.name);
      default:
        return meetsKeyNeed(this, need);
    }
  }
}

export class UserPermissions extends Permissions {
  readonly selectors: readonly UserSelector[];
  readonly encoded: string;
  readonly allowsAnyScript: boolean;
  readonly #name: string;
  readonly #rules: readonly SelectorRules[];

  constructor(name: string, rules: readonly SelectorRules[]) {
    super();
    this.#name = name;
    this.#rules = rules;
    this.selectors = rules.map((one) => new UserSelector(one));
    this.encoded = JSON.stringify([name, rules]);
    this.allowsAnyScript = this.selectors.some((one) => one.hasEverything);
  }

  encodedWithout(names: ReadonlySet<string>): string {
    const denials = [...names].map((name) => `-${name}`);
    const rules = this.#rules.map((one) => ({ ...one, commands: [...one.commands, ...denials] }));
    return JSON.stringify([this.#name, rules]);
  }

  /** As in Redis, the reply does not name the key or channel. ACL LOG and ACL DRYRUN do. */
  errorOf(denial: Denial): string {
    const { reason } = describeDenial(denial);
    if (reason === "database") return "NOPERM No permissions to access database";
    const kind = denial.need?.kind;
    if (reason === "command" || kind === "pattern" || kind === "writeAll") {
      return `NOPERM ${this.explain(denial)}`;
    }
    return `NOPERM No permissions to access a ${reason}`;
  }

  explain(denial: Denial): string {
    const { reason, object } = describeDenial(denial);
    const { kind } = denial.need ?? {};
    const start = `User ${this.#name} has no permissions to`;
    if (reason === "database") return `${start} access database ${object}`;
    if (kind === "pattern" || kind === "writeAll") {
      return `${start} ${kind === "pattern" ? "read" : "write"} every key that '${denial.row.fullName}' may access here; nothing was run`;
    }
    return `${start} ${reason === "command" ? "run" : "access"} the '${object}' ${reason}`;
  }
}
