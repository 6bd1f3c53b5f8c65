// The value types of the RDB format, and which of them Ringlet can read.

import { RdbError } from "./rdb-error.ts";

export type ValueKind = "string" | "list" | "set" | "zset" | "hash" | "stream";

export const TYPE = {
  string: 0,
  list: 1,
  set: 2,
  zsetText: 3,
  hash: 4,
  zset: 5,
  moduleBefore: 6,
  module: 7,
  hashZipmap: 9,
  listZiplist: 10,
  setIntegers: 11,
  zsetZiplist: 12,
  hashZiplist: 13,
  listOfZiplists: 14,
  stream1: 15,
  hashListpack: 16,
  zsetListpack: 17,
  listOfListpacks: 18,
  stream2: 19,
  setListpack: 20,
  stream3: 21,
  /** Valkey: a hash with expiring fields. */
  hashExpiring: 22,
  /** Redis: a hash with expiring fields, stored field by field or (next type) as a listpack. */
  hashExpiringOfRedis: 24,
  hashListpackExpiring: 25,
  /** Redis 8.6: streams that remember their idempotent producers. */
  stream4: 26,
  /** Redis 8.8: streams with pending entries that no consumer owns (XNACK). */
  stream5: 27,
  /** Redis 8.8: sparse arrays, which Ringlet does not have. */
  array: 28,
} as const;

const KINDS: Readonly<Record<number, ValueKind>> = {
  [TYPE.string]: "string",
  [TYPE.list]: "list",
  [TYPE.set]: "set",
  [TYPE.zsetText]: "zset",
  [TYPE.hash]: "hash",
  [TYPE.zset]: "zset",
  [TYPE.hashZipmap]: "hash",
  [TYPE.listZiplist]: "list",
  [TYPE.setIntegers]: "set",
  [TYPE.zsetZiplist]: "zset",
  [TYPE.hashZiplist]: "hash",
  [TYPE.listOfZiplists]: "list",
  [TYPE.stream1]: "stream",
  [TYPE.hashListpack]: "hash",
  [TYPE.zsetListpack]: "zset",
  [TYPE.listOfListpacks]: "list",
  [TYPE.stream2]: "stream",
  [TYPE.setListpack]: "set",
  [TYPE.hashExpiringOfRedis]: "hash",
  [TYPE.hashListpackExpiring]: "hash",
  [TYPE.stream3]: "stream",
  [TYPE.stream4]: "stream",
  [TYPE.stream5]: "stream",
};

export const isStreamType = (type: number): boolean => KINDS[type] === "stream";

/**
 * The first RDB version of Valkey. From this version on, types 22 and above differ from Redis's.
 */
export const FIRST_OF_VALKEY = 80;

/** The RDB version that introduced each type that Redis 5 cannot load. */
const FIRST_VERSIONS: Readonly<Record<number, number>> = {
  [TYPE.hashListpack]: 10,
  [TYPE.zsetListpack]: 10,
  [TYPE.listOfListpacks]: 10,
  [TYPE.stream2]: 10,
  [TYPE.setListpack]: 11,
  [TYPE.stream3]: 11,
  [TYPE.hashExpiring]: FIRST_OF_VALKEY,
  [TYPE.hashExpiringOfRedis]: 12,
  [TYPE.hashListpackExpiring]: 12,
  [TYPE.stream4]: 13,
  [TYPE.stream5]: 14,
};
/** The version of Redis 5, which is the oldest that Ringlet writes. */
export const OLDEST_VERSION = 9;

/** Returns the lowest RDB version in which a value of a known type can be written. */
export const versionOf = (type: number): number => FIRST_VERSIONS[type] ?? OLDEST_VERSION;

/**
 * Returns the data type that an RDB type represents in an RDB version. Throws RdbError RDB_MODULE
 * or RDB_UNKNOWN.
 */
export function kindOf(type: number, version: number): ValueKind {
  const isValkey = version >= FIRST_OF_VALKEY;
  const kind = isValkey && type > TYPE.hashExpiring ? undefined : KINDS[type];
  if (kind !== undefined) return kind;
  if (isValkey && type === TYPE.hashExpiring) return "hash";
  if (type === TYPE.module || type === TYPE.moduleBefore) throw unknownModule();
  throw newerType(type);
}

export const unknownModule = (): RdbError =>
  new RdbError("RDB_MODULE", "the value belongs to a module of Redis");

export const newerType = (type: number): RdbError =>
  new RdbError("RDB_UNKNOWN", `a newer release has written it (type ${type})`);
