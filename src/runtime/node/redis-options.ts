/** The options of createNode() that are named after the flags of redis-server. */
import { text, truth } from "../../base/options/readers.ts";

export interface RedisOptions {
  /**
   * An existing directory with Redis's files. The node stores its data in `<dir>/ringlet` unless
   * `data` is set, and imports dump.rdb or the append-only files at the first start.
   */
  readonly dir?: string | undefined;
  /** True enables persistence. False together with `save: ""` disables it. */
  readonly appendonly?: boolean | undefined;
  /**
   * Rules such as "3600 1" enable persistence, which logs every write. The node also writes the RDB
   * file by them, and when it closes. Without `dir` and `data`, "" holds the data only in memory.
   */
  readonly save?: string | undefined;
  /** The name of `fsync` in redis-server. */
  readonly appendfsync?: "always" | "everysec" | "no" | undefined;
  /** The name of the RDB file in `dir` that the node imports and saves. Default: dump.rdb. */
  readonly dbfilename?: string | undefined;
  /** `logLevel` with the levels of redis-server. */
  readonly loglevel?: "debug" | "verbose" | "notice" | "warning" | "nothing" | undefined;
}

/** Checks the types. The values are then read as directives of redis.conf. */
export const REDIS_READERS = {
  dir: text,
  appendonly: truth,
  save: text,
  appendfsync: text,
  dbfilename: text,
  loglevel: text,
};

/** Returns true if any of these options is set. JavaScript callers may pass null. */
export const hasRedisOptions = (options: RedisOptions | null): boolean =>
  Object.keys(REDIS_READERS).some((name) => options?.[name as keyof RedisOptions] !== undefined);
