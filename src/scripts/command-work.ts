/**
 * Estimates the work of a command that a script calls, for runtimes in which no clock can measure
 * it. A unit of work is about a nanosecond. The sizes of the request and the reply are counted
 * separately (assembly/scripts/call.ts).
 */

import type { Arguments } from "../store/arguments.ts";
import { FILTER_TYPE } from "../store/bloom/type.ts";
import type { CommandFacts } from "../store/command.ts";
import type { Database } from "../store/database.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { keyIndexes } from "../store/key-indexes.ts";
import { unnamedElement } from "../store/types/module-value.ts";
import type { ScriptCommand } from "./script-host.ts";

/** The base cost of a command that the host handles. */
export const COMMAND_WORK = 1000;
const SLOW_COMMAND_WORK = 3000;
const INFO_WORK = 200_000;
const WORK_PER_KEY = 500;
/** The work of unpacking the registers of a HyperLogLog. */
const REGISTERS_WORK = 200_000;
/** The work for each pair of bytes that LCS compares. */
const WORK_PER_PAIR = 4;
const DEFAULT_SCAN_COUNT = 10;
const MAX_WORK = 2 ** 30;

/** The work for each byte and for each element of a command's keys. */
interface Rate {
  readonly perByte?: number;
  readonly perElement?: number;
}

/** By default, a slow command is assumed to read all of its keys in the kernel. */
const DEFAULT_RATE: Rate = { perByte: 1 / 2 };
/** The host scans a document several times for a path with a filter. */
const JSON_RATE: Rate = { perByte: 16 };

const RATE_GROUPS: readonly (readonly [Rate, names: string])[] = [
  // These seek to a position, and then return or remove what they visit.
  [{}, "getrange substr lindex lset lrange ltrim lmove rpoplpush lmpop zmpop rename object"],
  [{}, "blpop brpop blmove brpoplpush blmpop bzmpop setex psetex mset msetex msetnx"],
  [{}, "zrange zrangebyscore zrangebylex zrevrange zrevrangebyscore zrevrangebylex"],
  [{}, "zremrangebyscore zremrangebylex zremrangebyrank geoadd geopos geodist geohash"],
  [{}, "xrange xrevrange xread xreadgroup xtrim srandmember hrandfield zrandmember"],
  // These are slow only if they extend the string with zeros.
  [{ perByte: 1 / 64 }, "setbit setrange bitfield"],
  [{ perByte: 2 }, "dump restore"],
  [{ perElement: 400 }, "sunion sinter sdiff sunionstore sinterstore sdiffstore sintercard"],
  [{ perElement: 400 }, "zunion zinter zdiff zunionstore zinterstore zdiffstore zintercard"],
  [{ perElement: 400 }, "zrangestore hscan sscan zscan"],
  [{ perElement: 1000 }, "sort sort_ro geosearch geosearchstore georadius georadius_ro"],
  [{ perElement: 1000 }, "georadiusbymember georadiusbymember_ro"],
];

const RATES: ReadonlyMap<string, Rate> = new Map(
  RATE_GROUPS.flatMap(([rate, names]) => names.split(" ").map((name) => [name, rate] as const)),
);

/** Returns true if the run time of a command may depend on the size of its keys. */
export function mayBeSlow({ flags, group, name }: CommandFacts): boolean {
  if (group === "bf" || name === "digest" || name === "xnack") return true;
  // Redis does not flag SET as fast, because it frees the old value.
  return !flags.includes("fast") && name !== "set";
}

/** Estimates the work of a command that has just run in database `index`. */
export function workOf(
  { keyspace, facts, fullName }: ScriptCommand,
  args: Arguments,
  store: EmbeddedStore,
  index: number,
): number {
  if (keyspace === undefined) return fullName === "info" ? INFO_WORK : COMMAND_WORK;
  const isScanning = hasScanningOption(fullName, args);
  if (!mayBeSlow(facts) && !isScanning) return COMMAND_WORK;
  const name = fullName.split("|")[0]!;
  const database = store.databases[index]!;
  if (facts.group === "bf") return total(filterWork(database, args));
  const visited = name.endsWith("scan") ? scanCount(args) : Number.POSITIVE_INFINITY;
  if (name === "keys" || name === "scan") {
    return total(Math.min(database.size, visited) * WORK_PER_KEY);
  }
  const words = args.views();
  const rate = facts.group === "json" ? JSON_RATE : RATES.get(name);
  const { perByte = 0, perElement = 0 } = (isScanning ? undefined : rate) ?? DEFAULT_RATE;
  const sizes: number[] = [];
  let work = 0;
  for (const at of keyIndexes(keyspace, words)) {
    if (at >= args.length) continue;
    const key = { pointer: args.pointer(at), length: args.size(at) };
    const entry = database.peek(key);
    if (entry === 0) continue;
    const bytes = database.recordBytes(entry) + database.objectBytes(entry);
    sizes.push(bytes);
    work += bytes * perByte;
    if (perElement === 0 || !database.isObject(entry)) continue;
    store.types.collectionOpen(index, key.pointer, key.length);
    work += Math.min(store.types.collectionSize() >>> 0, visited) * perElement;
  }
  if (name === "lcs" && sizes.length === 2) work += sizes[0]! * sizes[1]! * WORK_PER_PAIR;
  if (name === "pfmerge" || (name === "pfcount" && sizes.length > 1)) {
    work += sizes.length * REGISTERS_WORK;
  }
  return total(work);
}

/** The options with which an otherwise cheap command may read all of its key. */
const SCANNING_OPTIONS: ReadonlyMap<string, readonly string[]> = new Map([
  ["set", ["ifdeq", "ifdne"]],
  ["delex", ["ifdeq", "ifdne"]],
  ["xreadgroup", ["claim"]],
]);

function hasScanningOption(name: string, args: Arguments): boolean {
  for (const option of SCANNING_OPTIONS.get(name) ?? []) {
    for (let at = 2; at < args.length - 1; at++) {
      if (args.size(at) === option.length && args.word(at) === option) return true;
    }
  }
  return false;
}

const total = (work: number) => Math.min(SLOW_COMMAND_WORK + work, MAX_WORK);

/** Returns the COUNT option of SCAN or one of its relatives. */
function scanCount(args: Arguments): number {
  for (let at = args.length - 2; at >= 2; at--) {
    const count = args.word(at) === "count" ? Number(args.text(at + 1)) : 0;
    if (count > 0) return count;
  }
  return DEFAULT_SCAN_COUNT;
}

/** Each item probes every layer of a Bloom filter, and the length of the header reflects the layers. */
function filterWork(database: Database, args: Arguments): number {
  if (args.length < 2) return 0;
  const entry = database.peek({ pointer: args.pointer(1), length: args.size(1) });
  if (entry === 0 || database.valueType(entry) !== FILTER_TYPE) return 0;
  return args.length * (unnamedElement(database, entry)?.length ?? 0);
}
