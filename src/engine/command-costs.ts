/** Classifies commands by what they can cost in a pipeline, and estimates the size of their replies. */
import { type EmbeddedStore, OutOfMemory } from "../store/embedded-store.ts";

/** Commands whose run time and reply do not grow with the stored value. */
const CHEAP: ReadonlySet<string> = new Set(
  `set setex psetex setnx mset msetnx append incr incrby decr decrby incrbyfloat setbit getbit strlen
  del unlink exists type ttl pttl expire pexpire expireat pexpireat persist hset hmset hsetnx hdel
  hincrby hincrbyfloat hexists hlen lpush rpush lpushx rpushx llen sadd srem sismember scard zadd
  zincrby zrem zscore zrank zrevrank zcard xadd xack xlen geoadd pfadd bf.add bf.madd bf.insert
  bf.exists bf.mexists bf.card increx`.split(/\s+/),
);
/** Commands that return the whole value of their first key. */
const RETURNS_VALUE: ReadonlySet<string> = new Set(
  "get getex getdel getset mget dump hgetall hkeys hvals smembers".split(" "),
);

/** Returns true if the run time or the reply of a command can be far larger than its request. */
export const isCostly = (name: string): boolean => !CHEAP.has(name);

/** Returns true if the cost of a command follows from the size of the value at its first key. */
export const readsWholeValue = (name: string): boolean =>
  RETURNS_VALUE.has(name) || name.startsWith("json.");

/** Returns the size of the value at a key, or 0 if there is none or no memory for the lookup. */
export function valueBytes(store: EmbeddedStore, database: number, key: Uint8Array): number {
  const table = store.databases[database]!;
  try {
    const entry = table.peek(store.place(key));
    return entry === 0 ? 0 : table.length(entry) + table.objectBytes(entry);
  } catch (error) {
    if (error instanceof OutOfMemory) return 0;
    throw error;
  }
}
