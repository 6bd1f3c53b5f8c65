/**
 * Parses the permissions in a ticket's "ringlet" claim:
 *
 *     { "read": ["room:*"], "write": ["room:7:ann"], "commands": ["@hash", "get"], "admin": true }
 *
 * Every field is optional, and an omitted field grants nothing. The exception is "commands", which
 * only restricts: without it, all commands are allowed. "admin" allows administrative commands and
 * all keys. The ticket of a cluster member has "groups", the Raft groups that it may join.
 */
import { KeyNames } from "./key-names.ts";

export interface Grant {
  readonly read: KeyNames;
  readonly write: KeyNames;
  /**
   * The allowed commands in lower case, with subcommands as "object|encoding" and categories as
   * "@hash". Undefined allows all commands.
   */
  readonly commands: ReadonlySet<string> | undefined;
  readonly isAdmin: boolean;
  /** The groups that a cluster member may join. */
  readonly groups: KeyNames;
}

/** The maximum number of entries in each list of a ticket. */
export const MAX_NAMES = 256;

/** Parses the claim. Returns a string with the reason if it is invalid. */
export function readGrant(claim: unknown): Grant | string {
  if (!isObject(claim)) return 'it has no "ringlet" claim with its permissions';
  const unknown = Object.keys(claim).find((name) => !CLAIMS.has(name));
  if (unknown !== undefined) return `its "ringlet" claim has an unknown field "${unknown}"`;
  const { read = [], write = [], groups = [], commands, admin = false } = claim;
  if (!isNames(read) || !isNames(write) || !isNames(groups) || !isNames(commands ?? [])) {
    return `"read", "write", "groups" and "commands" in its "ringlet" claim must be lists of at most ${MAX_NAMES} strings`;
  }
  if (typeof admin !== "boolean") return '"admin" in its "ringlet" claim must be true or false';
  const names = commands as readonly string[] | undefined;
  return {
    read: admin ? ALL : namesOf(read),
    write: admin ? ALL : namesOf(write),
    commands: names && new Set(names.map((name) => name.toLowerCase())),
    isAdmin: admin,
    groups: namesOf(groups),
  };
}

const ALL = new KeyNames(["*"]);
const NONE = new KeyNames([]);
const namesOf = (written: readonly string[]) =>
  written.length === 0 ? NONE : new KeyNames(written);
const CLAIMS: ReadonlySet<string> = new Set(["read", "write", "groups", "commands", "admin"]);

/**
 * Returns true if the grant allows every command on every key, so that key commands need no checks.
 */
export function isOfAllKeys({ read, write, commands }: Grant): boolean {
  return read.isAll && write.isAll && commands === undefined;
}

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
