/**
 * The key names of the workload on all types. A name such as `{3}floors:list#2` consists of a hash
 * tag, a role, a variant and an optional suffix. The role determines which commands the key receives
 * and which merge rule is checked on it.
 */

/** The variants of each role. */
export const ROLES = {
  /** Adds and removals of named elements. */
  elements: ["hash", "set", "zset"],
  /** Hash fields that expire. */
  fields: ["hash"],
  /** DEL and SET against adds. */
  floors: ["hash", "set", "zset", "list", "stream"],
  /** Writes of different types to one key. */
  types: ["any"],
  /** Expiry against adds. */
  expiry: ["hash", "set", "zset", "list"],
  /** Increments that are never reset. */
  counters: ["integer", "float", "hash", "hashfloat", "zset"],
  /** Increments against SET, DEL and expiry. */
  resets: ["integer", "float", "hash", "zset"],
  hyperloglogs: ["merged", "deleted"],
  /** Bloom filters. filter-commands.ts has the parameters of each variant. */
  filters: ["default", "growing", "sparse", "deleted"],
  strings: ["appended"],
  /** Writes to a whole JSON document and to a part of it. */
  documents: ["json"],
  lists: ["queue", "edited", "moved"],
  streams: ["stream"],
  groups: ["stream"],
  /** Races for a missing key or element, INCR as a source of unique numbers, and WATCH. */
  winners: ["string", "hash", "set", "sequence", "watched"],
  /** Pipelines that write data to one key and then announce it at another. */
  order: ["any"],
  /** Transactions that write two keys. */
  transactions: ["any"],
  /** Commands for which only the equality of the replicas is checked. */
  others: ["any"],
} as const;

export type Role = keyof typeof ROLES;

export interface TypedKey {
  readonly role: Role;
  readonly variant: string;
}

/** Returns the role and variant of a key of the workload. */
export function parseKey(key: string): TypedKey {
  const [, role, variant] = /^\{[^}]*\}([a-z]+):([a-z]+)/.exec(key) ?? [];
  if (role === undefined || !(role in ROLES)) throw new Error(`the key ${key} has no role`);
  return { role: role as Role, variant: variant! };
}

/** Returns the keys that a command names. Only keys start with a brace. */
export function keysOf(command: readonly string[]): string[] {
  return command.filter((word) => word.startsWith("{"));
}

/** The consumer group of every stream that has one. */
export const GROUP = "workers";

/** The longest time to live of anything that is meant to expire during a run, in ms. */
export const LONGEST_TTL_MS = 150;
