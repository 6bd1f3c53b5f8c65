/** The types of keys, and the ways in which a key changes or disappears. */
import { START_MS } from "../../../../src/sim/process.ts";

/**
 * Commands separated by "; ". KEY stands for the key, and OTHER for a missing key with the same
 * hash tag.
 */
type Writes = string;

export interface History {
  readonly type: string;
  readonly creation: Writes;
  readonly change: Writes;
}

/** The time after which every short expiry below has passed, in ms. */
export const EXPIRED_MS = 30;
const DISTANT = START_MS + 500_000_000;

const HASH_REMOVALS = [
  "HDEL KEY 1",
  "HGETDEL KEY FIELDS 1 1",
  "HPEXPIRE KEY 20 FIELDS 1 1",
  "HPEXPIREAT KEY 1 FIELDS 1 1",
  "HSET KEY 2 2; HDEL KEY 1",
];

/** For each type: the creation of a key, followed by the changes that only this type has. */
export const TYPES: Readonly<Record<string, readonly [Writes, ...Writes[]]>> = {
  string: ["SET KEY 1", "GETDEL KEY", "GETEX KEY PX 20"],
  "expiring string": [`SET KEY 1; PEXPIREAT KEY ${DISTANT}`, "GETDEL KEY", "PERSIST KEY"],
  counter: ["INCR KEY; INCRBY KEY 12", "GETDEL KEY", "INCR KEY"],
  hyperloglog: ["PFADD KEY 1", "GETDEL KEY", "PFADD KEY 2"],
  hash: ["HSET KEY 1 1", ...HASH_REMOVALS],
  "hash with a counter": ["HINCRBY KEY 1 1; HINCRBY KEY 1 1", ...HASH_REMOVALS],
  "hash with field expiry": [
    `HSET KEY 1 1; HPEXPIREAT KEY ${DISTANT} FIELDS 1 1`,
    ...HASH_REMOVALS,
    "HPERSIST KEY FIELDS 1 1",
  ],
  list: ["RPUSH KEY 1", "LPOP KEY", "LTRIM KEY 1 0", "LREM KEY 0 1", "RPOPLPUSH KEY OTHER"],
  "expiring list": [`RPUSH KEY 1; PEXPIREAT KEY ${DISTANT}`, "LPOP KEY", "LPOP KEY; RPUSH KEY 2"],
  set: ["SADD KEY 1", "SREM KEY 1", "SPOP KEY", "SMOVE KEY OTHER 1"],
  "sorted set": ["ZINCRBY KEY 1 1", "ZREM KEY 1", "ZPOPMIN KEY", "ZREMRANGEBYRANK KEY 0 -1"],
  geo: ["GEOADD KEY 1 1 1", "ZREM KEY 1"],
  stream: [
    "XADD KEY 2-1 1 1; XGROUP CREATE KEY g1 0; XREADGROUP GROUP g1 1 STREAMS KEY >",
    "XDEL KEY 2-1",
    "XTRIM KEY MAXLEN 0; XGROUP DESTROY KEY g1",
  ],
  json: ['JSON.SET KEY $ {"list":[1,2],"text":"a","object":{"a":1}}', "JSON.DEL KEY $"],
  suggestions: ["FT.SUGADD KEY s1 1", "FT.SUGDEL KEY s1"],
  filter: ["BF.ADD KEY 1", "BF.ADD KEY 2"],
};

/** A flush is sent once for all keys, which have a database of their own. */
export const FLUSH = "FLUSHDB";

const CHANGES_OF_ALL_TYPES: readonly Writes[] = [
  "",
  "DEL KEY",
  "PEXPIRE KEY 20",
  "PEXPIREAT KEY 1",
  `PEXPIREAT KEY ${DISTANT + 200_000_000}`,
  "RENAME KEY OTHER",
  "MOVE KEY 1",
  "SINTERSTORE KEY OTHER",
  "SORT OTHER STORE KEY",
  FLUSH,
  "SET KEY 23",
  "SET KEY 23 PX 20",
  "RPUSH OTHER 2; RENAME OTHER KEY",
  "DEL KEY; INCR KEY",
  "DEL KEY; SADD KEY 2; SREM KEY 2",
];

export const HISTORIES: readonly History[] = Object.entries(TYPES).flatMap(
  ([type, [creation, ...changes]]) =>
    [...changes, ...CHANGES_OF_ALL_TYPES].map((change) => ({ type, creation, change })),
);

/** Returns the commands of `writes` for a key that starts with a hash tag. */
export function commandsFor(writes: Writes, key: string): string[][] {
  if (writes === "" || writes === FLUSH) return [];
  return writes.split("; ").map((line) => withKeys(line.split(" "), key, `${key}-other`));
}

export const withKeys = (words: readonly string[], key: string, other: string): string[] =>
  words.map((word) => (word === "KEY" ? key : word === "OTHER" ? other : word));
