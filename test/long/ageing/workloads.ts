/** Workloads that keep replacing their data, while the amount of live data stays constant. */

export type Command = readonly (string | number)[];

export interface Workload {
  readonly setUp?: Command;
  /** Returns the commands of round `n`. All round numbers have the same number of digits. */
  round(n: number): Command[];
}

export const FIRST_ROUND = 100_000;

/** The number of live keys or elements of a workload that removes its own data. */
const LIVE = 150;
const TTL_MS = 1500;
const VALUE = "v".repeat(40);
const SESSION = "s".repeat(300);
const UNLOCK =
  "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  sessions: {
    round: (n) => [
      ["SET", `session:${n}`, SESSION, "PX", TTL_MS],
      ["PEXPIRE", `session:${n - 20}`, TTL_MS],
      ["HSET", `cart:${n}`, "items", VALUE],
      ["PEXPIRE", `cart:${n}`, TTL_MS],
    ],
  },
  locks: {
    round: (n) => [
      ["SET", `lock:${n}`, n, "NX", "EX", 30],
      ["EVAL", UNLOCK, 1, `lock:${n}`, n],
    ],
  },
  queue: {
    setUp: ["LPUSH", "queue", ...Array(LIVE).fill(VALUE)],
    round: (n) => [
      ["LPUSH", "queue", VALUE],
      ["RPOP", "queue"],
      ["HSET", "jobs", n, VALUE],
      ["HDEL", "jobs", n - LIVE],
    ],
  },
  "sliding window": {
    round: (n) => [
      ["ZADD", "window", n, `request:${n}`],
      ["ZREMRANGEBYSCORE", "window", "-inf", n - LIVE],
      ["INCR", `rate:${n}`],
      ["PEXPIRE", `rate:${n}`, TTL_MS],
    ],
  },
  "capped stream": {
    setUp: ["XGROUP", "CREATE", "stream", "group", 0, "MKSTREAM"],
    round: (n) => [
      ["XADD", "stream", "MAXLEN", LIVE, `${n}-1`, "field", VALUE],
      ["XREADGROUP", "GROUP", "group", `consumer:${n % 3}`, "STREAMS", "stream", ">"],
      ["XACK", "stream", "group", `${n}-1`],
    ],
  },
  cache: {
    round: (n) => [
      ["SET", `page:${n}`, VALUE],
      ["GET", `page:${n - 20}`],
      ["DEL", `page:${n - LIVE}`],
    ],
  },
};
