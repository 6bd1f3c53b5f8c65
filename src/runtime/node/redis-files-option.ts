// The option that says where Redis or Valkey stored its data.

import { group, text, truth } from "../../base/options/readers.ts";

/** The directives of redis.conf that locate the data files. Omitted names have Redis's defaults. */
export interface RedisFiles {
  /** The server's working directory. Default: the current directory. */
  readonly dir?: string | undefined;
  readonly dbfilename?: string | undefined;
  /** Whether the server loads its append-only files instead of the RDB file. Default: false. */
  readonly appendonly?: boolean | undefined;
  readonly appenddirname?: string | undefined;
  readonly appendfilename?: string | undefined;
  /**
   * The `save` rules by which the node writes the RDB file, as in "3600 1 300 100". A boolean only
   * says whether Redis has had such rules.
   */
  readonly save?: string | boolean | undefined;
}

const RULES = /^\d+ \d+( \d+ \d+)*$/;

export const redisFilesOption = group({
  dir: text,
  dbfilename: text,
  appendonly: truth,
  appenddirname: text,
  appendfilename: text,
  save: (value, at) => (typeof value === "string" && RULES.test(value) ? value : truth(value, at)),
});
