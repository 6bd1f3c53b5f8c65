// Decides what a server with `--members` does with the data files of Redis or Valkey in `dir`. A
// single machine imports them as a standalone node does, and a cluster refuses them.

import { FirstStart } from "../../backup/first-start.ts";
import type { Logger } from "../../base/logger.ts";
import type { RedisFileNames } from "../../conf/redis/redis-configuration.ts";
import { refuseUnfinishedImport } from "../../runtime/node/disk/data-folder.ts";

export interface RedisImport {
  readonly files: RedisFileNames;
  /** The data directory of the machine, which records the import, or "" without persistence. */
  readonly folder: string;
  /** True if the directory holds no member of a cluster yet. */
  readonly isNew: boolean;
  readonly isAlone: boolean;
}

/** Throws RingletError if the server must not start with these files. */
export const firstStartOf = ({ files, folder, isNew, isAlone }: RedisImport, log: Logger) =>
  new FirstStart(files, { folder, isNew, isMember: !isAlone, hasBackend: false, log });

/** Returns the import that member 0 must consider, if there is one. Throws RingletError. */
export function checkRedisFiles(
  files: RedisFileNames | undefined,
  machine: Omit<RedisImport, "files">,
  log: Logger,
): RedisImport | undefined {
  if (files === undefined) {
    if (machine.folder !== "") refuseUnfinishedImport(machine.folder);
    return undefined;
  }
  const wanted = { ...machine, files };
  firstStartOf(wanted, log);
  return wanted;
}
