// Describes where a server writes its RDB file.

import { existsSync, statSync } from "node:fs";
import { resolve } from "node:path";
import type { RedisFiles } from "../../runtime/node/redis-files-option.ts";
import { namesOf } from "../find.ts";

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

export function targetOf(place: RdbPlace): SaveTarget {
  const path = resolve(place.files.dir ?? ".", namesOf(place.files).rdb);
  return { ...place, path, modifiedAtStart: existsSync(path) ? statSync(path).mtimeMs : undefined };
}
