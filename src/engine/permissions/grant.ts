/**
 * The permissions in a ticket's "ringlet" claim:
 *
 *     { "read": ["room:*"], "write": ["room:7:ann"], "commands": ["@hash", "get"], "admin": true }
 *
 * Every field is optional, and an omitted field grants nothing. The exceptions are "commands" and
 * "databases", such as [21], which only restrict: without them, all are allowed. "admin" allows
 * administrative commands and all keys. The ticket of a cluster member has "groups", the Raft groups
 * that it may join.
 */
import type { ArgumentReader } from "../../store/arguments.ts";
import type { Need } from "../../store/needs.ts";
import type { CommandRow } from "../command-table.ts";
import { categoriesOf, withEarlierCategories } from "./categories.ts";
import { asksForLimits } from "./databases-of.ts";
import { KeyNames } from "./key-names.ts";
import { keyIndexesOf } from "./needs-of.ts";
import { type Denial, meetsKeyNeed, Permissions, type Selector } from "./permissions.ts";

interface Claim {
  readonly read: readonly string[];
  readonly write: readonly string[];
  readonly groups: readonly string[];
  readonly commands: readonly string[] | undefined;
  readonly admin: boolean;
  /** Absent unless the ticket is bound, because release 0.9.0 refuses the field. */
  readonly databases?: readonly number[];
}

export class Grant extends Permissions implements Selector {
  readonly claim: Claim;
  readonly selectors = [this];
  readonly read: KeyNames;
  readonly write: KeyNames;
  /**
   * The allowed commands in lower case, with subcommands as "object|encoding" and categories as
   * "@hash". Undefined allows all commands.
   */
  readonly commands: ReadonlySet<string> | undefined;
  readonly databases: ReadonlySet<number> | undefined;
  readonly isAdmin: boolean;
  /** The groups that a cluster member may join. */
  readonly groups: KeyNames;

  constructor(claim: Claim) {
    super();
    const { read, write, groups, commands, admin, databases } = claim;
    this.claim = claim;
    this.read = admin ? ALL : namesOf(read);
    this.write = admin ? ALL : namesOf(write);
    this.commands = commands ? new Set(commands.map((name) => name.toLowerCase())) : undefined;
    this.databases = databases && new Set(databases);
    this.isAdmin = admin;
    this.groups = namesOf(groups);
  }

  get encoded(): string {
    return JSON.stringify(this.claim);
  }

  /** A claim can only list allowed commands. Whole categories keep that list within MAX_NAMES. */
  encodedWithout(names: ReadonlySet<string>, callable: readonly CommandRow[]): string {
    const isAllowed = (row: CommandRow) =>
      !names.has(row.fullName.replace(/\|.*/, "")) &&
      (this.commands === undefined || isNamed(this.commands, row));
    // The member that runs the script may still use the earlier categories.
    const denied = callable.filter((row) => !isAllowed(row)).map(withEarlierCategories);
    const partial = new Set(denied.flatMap(categoriesOf));
    const entries = callable.filter(isAllowed).map((row) => {
      const whole = categoriesOf(row).find((category) => !partial.has(category));
      return whole === undefined ? row.fullName : `@${whole}`;
    });
    return JSON.stringify({ ...this.claim, commands: [...new Set(entries)].slice(0, MAX_NAMES) });
  }

  get hasAllCommands(): boolean {
    return this.commands === undefined;
  }

  get allowsAnyScript(): boolean {
    return this.hasAllKeys;
  }

  /** Returns false if the claim `commands` excludes the command. */
  hasCommand(row: CommandRow): boolean {
    return this.commands === undefined || isNamed(this.commands, row);
  }

  /**
   * Commands about the node need an admin ticket, unless their row has `isForAnyTicket` or `needs`.
   */
  allows(row: CommandRow, args?: ArgumentReader): boolean {
    const { facts, fullName, keyspace } = row;
    if (facts.isForAnyTicket || fullName.endsWith("|help")) return true;
    if (fullName === "config|get" && args !== undefined && asksForLimits(args)) return true;
    if (!this.hasCommand(row)) return false;
    if (this.isAdmin) return true;
    if (keyspace === undefined) {
      // MIGRATE would make the node connect to any address that the client names.
      if (fullName === "migrate" || fullName.startsWith("cluster|")) return false;
      return facts.needs !== undefined || facts.keys.first !== 0;
    }
    if (keyspace.readsIndex || keyspace.changesIndex || keyspace.pattern !== undefined) return true;
    if (args !== undefined && keyIndexesOf(row, args).length !== 0) return true;
    return (row.reads && this.read.isAll) || (row.write && this.write.isAll);
  }

  /** A channel is treated as a key with the same name. */
  covers({ kind, name }: Need): boolean {
    return meetsKeyNeed(this, { kind: AS_KEYS[kind] ?? kind, name });
  }

  errorOf({ row, database }: Denial): string {
    const { read, write, commands, databases } = this;
    const bound = databases && `"databases": [${[...databases]}]`;
    if (database !== undefined) {
      return `NOPERM No permissions to access database: the ticket has ${bound}, so this '${row.fullName}' was not run. Select one of these databases, and name no other`;
    }
    const only =
      (commands === undefined ? "" : `, only with ${shown([...commands])}`) +
      (bound === undefined ? "" : `, and has ${bound}`);
    return `NOPERM the ticket does not allow this '${row.fullName}', and it was not run; it allows reading ${shown(read.written)} and writing ${shown(write.written)}${only}`;
  }
}

const AS_KEYS: Partial<Record<Need["kind"], Need["kind"]>> = {
  exists: "read",
  publish: "write",
  subscribe: "read",
  psubscribe: "pattern",
};

/** The maximum number of entries in each list of a ticket. */
export const MAX_NAMES = 256;

/** Parses the claim. Returns a string with the reason if it is invalid. */
export function readGrant(claim: unknown): Grant | string {
  if (!isObject(claim)) return 'it has no "ringlet" claim with its permissions';
  const unknown = Object.keys(claim).find((name) => !CLAIMS.has(name));
  if (unknown !== undefined) return `its "ringlet" claim has an unknown field "${unknown}"`;
  const { read = [], write = [], groups = [], commands, admin = false, databases } = claim;
  if (!isNames(read) || !isNames(write) || !isNames(groups) || !isNames(commands ?? [])) {
    return `"read", "write", "groups" and "commands" in its "ringlet" claim must be lists of at most ${MAX_NAMES} strings`;
  }
  if (typeof admin !== "boolean") return '"admin" in its "ringlet" claim must be true or false';
  const unbound = { read, write, groups, commands: commands as Claim["commands"], admin };
  if (databases === undefined) return new Grant(unbound);
  if (!isDatabases(databases)) {
    return `"databases" in its "ringlet" claim must be a list of at most ${MAX_NAMES} database numbers, such as [1]`;
  }
  if (admin || groups.length !== 0) {
    return '"admin" and "groups" in its "ringlet" claim reach all databases, so they cannot be combined with "databases"';
  }
  return new Grant({ ...unbound, databases });
}

const ALL = new KeyNames(["*"]);
const NONE = new KeyNames([]);
const namesOf = (written: readonly string[]) =>
  written.length === 0 ? NONE : new KeyNames(written);
const CLAIMS: ReadonlySet<string> = new Set([
  "read",
  "write",
  "groups",
  "commands",
  "admin",
  "databases",
]);

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function isNames(value: unknown): value is readonly string[] {
  return (
    Array.isArray(value) &&
    value.length <= MAX_NAMES &&
    value.every((name) => typeof name === "string")
  );
}

function isDatabases(value: unknown): value is readonly number[] {
  return (
    Array.isArray(value) &&
    value.length <= MAX_NAMES &&
    value.every((index) => Number.isSafeInteger(index) && index >= 0)
  );
}

function isNamed(commands: ReadonlySet<string>, row: CommandRow): boolean {
  const parent = row.fullName.replace(/\|.*/, "");
  if (commands.has(row.fullName) || commands.has(parent)) return true;
  return categoriesOf(row).some((category) => commands.has(`@${category}`));
}

/** The maximum number of a ticket's patterns or commands that an error message lists. */
const SHOWN_NAMES = 8;

const shown = (names: readonly string[]): string =>
  names.length === 0
    ? "nothing"
    : names.slice(0, SHOWN_NAMES).join(" ") + (names.length > SHOWN_NAMES ? " …" : "");
