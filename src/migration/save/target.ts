// Describes where a server writes its RDB file.

import type { RedisFiles } from "../../runtime/node/redis-files-option.ts";

export interface RdbPlace {
  readonly files: RedisFiles;
  /** The data directory of the server, or "" without persistence. */
  readonly folder: string;
  /** True in a cluster, where no member imports the file. */
  readonly isMember: boolean;
}

export interface SaveTarget extends RdbPlace {
  readonly path: string;
  /** The modification time that the file had when the server started, if it existed. */
  readonly modifiedAtStart: number | undefined;
}
