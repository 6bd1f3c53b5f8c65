// Lists the operations that cliffs.ts compares with Valkey: every command on keys, alone and in a
// transaction, common options, and the sequences that popular libraries send.

import type { Words } from "./pipelined-clients.ts";
import { type Sample, VALUE } from "./sample-commands.ts";

/** The optional server feature that is enabled during a workload. */
export type Setting = "plain" | "notifications" | "tracking";

export interface Workload {
  readonly name: string;
  readonly setting: Setting;
  /** True if the keys must be filled again before each round. */
  readonly writes: boolean;
  /** Returns the commands that put the keys of a hash tag into their initial state. */
  fill(tag: string): readonly Words[];
  /** Returns the commands of one operation. */
  calls(tag: string): readonly Words[];
}

/** The commands that are also measured with keyspace notifications and with tracking. */
const COMMON = "GET SET DEL INCR EXPIRE MGET HGET HSET HGETALL LPUSH RPOP SADD ZADD".split(" ");

/** A fixed window: creates the counter with its expiry time, adds to it and returns the rest. */
const LIMITER_SCRIPT = `redis.call('SET', KEYS[1], 0, 'EX', ARGV[2], 'NX')
return {redis.call('INCRBY', KEYS[1], ARGV[1]), redis.call('PTTL', KEYS[1])}`;
const PLACEHOLDERS: Readonly<Record<string, string>> = {
  "<value>": VALUE,
  "<limiter>": LIMITER_SCRIPT,
};

/**
 * Each entry has a name, the sample whose keys it starts with, and commands that are separated by
 * semicolons. A word that starts with @ is a key.
 */
const SEQUENCES: readonly (readonly [string, string, string])[] = [
  ["SET EX", "GET", "SET @a <value> EX 1000"],
  ["SET NX PX", "SETNX", "SET @a <value> NX PX 1000000"],
  ["SET GET", "GET", "SET @a <value> GET"],
  ["GETEX EX", "GET", "GETEX @a EX 1000"],
  ["EXPIRE NX", "GET", "EXPIRE @a 1000 NX"],
  ["MGET of ten keys", "GET", `MGET${" @a".repeat(10)}`],
  ["BITFIELD INCRBY", "GET", "BITFIELD @a INCRBY u8 0 1 GET u8 8"],
  ["LPOP with a count", "LPOP", "LPOP @a 3"],
  ["LPUSH, LTRIM", "LPOP", "LPUSH @a <value>; LTRIM @a 0 9"],
  ["LPUSH, BRPOP", "SETNX", "LPUSH @a <value>; BRPOP @a 1"],
  ["HRANDFIELD with a count", "HGET", "HRANDFIELD @a 3"],
  ["SRANDMEMBER with a count", "SADD", "SRANDMEMBER @a 3"],
  ["SPOP with a count", "SADD", "SPOP @a 3"],
  ["SINTER of two sets", "SINTERSTORE", "SINTER @a @b"],
  ["ZUNIONSTORE of two sets", "ZUNIONSTORE", "ZUNIONSTORE @c 2 @a @b"],
  ["ZRANDMEMBER with a count", "ZADD", "ZRANDMEMBER @a 3"],
  ["ZRANGE WITHSCORES", "ZADD", "ZRANGE @a 0 -1 REV WITHSCORES"],
  ["ZRANGEBYSCORE LIMIT", "ZADD", "ZRANGEBYSCORE @a -inf +inf LIMIT 0 3"],
  ["XADD MAXLEN", "XADD", "XADD @a MAXLEN ~ 1000 * field <value>"],
  ["SCAN", "GET", "SCAN 0 COUNT 10"],
  ["RANDOMKEY", "GET", "RANDOMKEY"],
  ["DBSIZE", "GET", "DBSIZE"],
  ["PUBLISH", "GET", "PUBLISH @a <value>"],
  ["MULTI, INCR, EXPIRE", "INCR", "MULTI; INCR @a; EXPIRE @a 1000; EXEC"],
  ["MULTI, ten GETs", "GET", `MULTI; ${"GET @a; ".repeat(10)}EXEC`],
  ["WATCH, GET, MULTI, SET", "GET", "WATCH @a; GET @a; MULTI; SET @a <value>; EXEC"],
  ["Sidekiq", "SETNX", "MULTI; SADD @queues default; LPUSH @a <value>; EXEC; BRPOP @a 2"],
  ["express-session", "GET", "GET @a; SET @a <value> EX 86400; GET @a; EXPIRE @a 86400"],
  ["rate-limiter-flexible", "INCR", "EVAL <limiter> 1 @a 1 1000"],
  [
    "consumer group",
    "XACK",
    "XADD @a 2-1 field <value>; XREADGROUP GROUP group 1 COUNT 1 STREAMS @a >; XACK @a group 2-1",
  ],
];

export function workloadsOf(samples: readonly Sample[]): Workload[] {
  const alone = samples.map(
    (sample): Workload => ({ ...sample, setting: "plain", calls: (tag) => [sample.call(tag)] }),
  );
  const common = alone.filter(({ name }) => COMMON.includes(name));
  const under = (setting: Setting) =>
    common.map((one) => ({ ...one, name: `${one.name} with ${setting}`, setting }));
  return [
    ...alone.flatMap((one) => (one.name === "WATCH" ? [] : [one, inTransaction(one)])),
    ...SEQUENCES.map(([name, start, lines]): Workload => {
      const { fill } = samples.find((sample) => sample.name === start)!;
      return { name, setting: "plain", writes: true, fill, calls: (tag) => parse(lines, tag) };
    }),
    ...under("notifications"),
    ...under("tracking"),
  ];
}

const inTransaction = (workload: Workload): Workload => ({
  ...workload,
  name: `${workload.name} in MULTI`,
  calls: (tag) => [["MULTI"], ...workload.calls(tag), ["EXEC"]],
});

const parse = (lines: string, tag: string): Words[] =>
  lines
    .split("; ")
    .map((line) =>
      line.split(" ").map((word) => PLACEHOLDERS[word] ?? word.replace("@", `{${tag}}`)),
    );

/** Returns the names of the commands of one operation. */
export const commandsOf = ({ calls }: Workload): string[] => calls("").map(([name]) => name!);

/** Returns true for a transaction without WATCH. */
export function isTransaction(workload: Workload): boolean {
  const names = commandsOf(workload);
  return names[0] === "MULTI" && names.at(-1) === "EXEC";
}

/** Returns true if a cluster must finish each operation before it starts the next of a pipeline. */
export const needsRoundTrips = (workload: Workload): boolean =>
  !isTransaction(workload) && commandsOf(workload).some((name) => /^(WATCH|B[LRZ])/.test(name));
