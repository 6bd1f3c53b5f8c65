// The registry of data types. See "Adding a type" in src/store/types/README.md.

import { FILTER_TYPE } from "../bloom/type.ts";
import { JSON_TYPE } from "../json/type.ts";
import { KIND } from "../kernel/kernel-types.ts";
import { SUGGESTIONS_TYPE } from "../suggestions/type.ts";
import type { ValueType } from "./value-type.ts";

export const VALUE_TYPES: readonly ValueType[] = [
  { name: "string", kind: KIND.string, plural: "strings", ringFormat: "initial", encoding: "raw" },
  {
    name: "hash",
    kind: KIND.hash,
    plural: "hashes",
    ringFormat: "initial",
    encoding: "hashtable",
    items: { read: ["HGETALL"], add: "HSET", perElement: 2 },
  },
  {
    name: "set",
    kind: KIND.set,
    plural: "sets",
    ringFormat: "allTypes",
    probe: "SCARD",
    encoding: "hashtable",
    items: { read: ["SMEMBERS"], add: "SADD", perElement: 1 },
  },
  {
    name: "zset",
    kind: KIND.zset,
    plural: "sorted sets",
    ringFormat: "allTypes",
    probe: "ZCARD",
    encoding: "skiplist",
    items: { read: ["ZRANGE", "0", "-1", "WITHSCORES"], add: "ZADD", perElement: 2 },
  },
  {
    name: "list",
    kind: KIND.list,
    plural: "lists",
    ringFormat: "allTypes",
    probe: "LLEN",
    encoding: "quicklist",
    items: { read: ["LRANGE", "0", "-1"], add: "RPUSH", perElement: 1 },
  },
  {
    name: "stream",
    kind: KIND.stream,
    plural: "streams",
    ringFormat: "allTypes",
    probe: "XLEN",
    encoding: "stream",
  },
  JSON_TYPE,
  SUGGESTIONS_TYPE,
  FILTER_TYPE,
];

/** Returns the type with a kind, or undefined if there is none. */
export const typeOfKind = (kind: number): ValueType | undefined =>
  VALUE_TYPES.find((type) => type.kind === kind);

/** Returns the type with a name that TYPE returns, or undefined if there is none. */
export const typeNamed = (name: string): ValueType | undefined =>
  VALUE_TYPES.find((type) => type.name === name);
