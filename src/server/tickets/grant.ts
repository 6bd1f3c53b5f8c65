/**
 * What a ticket allows: its claim "ringlet".
 *
 *     { "read": ["room:*"], "write": ["room:7:ann"], "commands": ["@hash", "get"], "admin": true }
 *
 * All of it may be left out, and what is left out is not allowed; but "commands" only narrows: without it, all commands may be used.
 * "admin" allows what is for operators, and all keys.
 * A member of a cluster shows a ticket with "groups": the groups that it may be in.
 */
import { KeyNames } from "./key-names.ts";

export interface Grant {
  readonly read: KeyNames;
  readonly write: KeyNames;
  /** Names of commands in lower case, of subcommands as "object|encoding", and categories as "@hash"; undefined: all. */
  readonly commands: ReadonlySet<string> | undefined;
  readonly isAdmin: boolean;
  /** Groups that a member of the cluster may be in. */
  readonly groups: KeyNames;
}

/** Names and patterns of a ticket, each list. */
export const MAX_NAMES = 256;

/** Reads the claim; a text: what is wrong with it. */
export function readGrant(claim: unknown): Grant | string {
  if (!isObject(claim)) return 'it has no claim "ringlet" that says what it allows';
  const unknown = Object.keys(claim).find((name) => !CLAIMS.has(name));
  if (unknown !== undefined) return `its claim "ringlet" has an unknown member "${unknown}"`;
  const { read = [], write = [], groups = [], commands, admin = false } = claim;
  if (!isNames(read) || !isNames(write) || !isNames(groups) || !isNames(commands ?? [])) {
    return `"read", "write", "groups" and "commands" of its claim "ringlet" must be lists of at most ${MAX_NAMES} texts`;
  }
  if (typeof admin !== "boolean") return '"admin" of its claim "ringlet" must be true or false';
  const names = commands as readonly string[] | undefined;
  return {
    read: admin ? ALL : new KeyNames(read),
    write: admin ? ALL : new KeyNames(write),
    commands: names && new Set(names.map((name) => name.toLowerCase())),
    isAdmin: admin,
    groups: new KeyNames(groups),
  };
}

const ALL = new KeyNames(["*"]);
const CLAIMS: ReadonlySet<string> = new Set(["read", "write", "groups", "commands", "admin"]);

/** Whether it allows every command on every key: those that are about keys need not be looked at one by one. */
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
