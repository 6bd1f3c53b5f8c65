// Gives the data files to the image's user and becomes that user, if the server was started as root.

import { lchownSync, lstatSync, readdirSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { namesOf } from "../../migration/find.ts";
import type { ServeOptions } from "../serve/serve-options.ts";

/** The user and the group of the images of Redis and Valkey, which own existing volumes. */
export const SERVER_ID = 999;

/** Lets everybody create files in a directory, as in /tmp. */
const OPEN_TO_ALL = 0o003;

/**
 * Changes the owner of `dir` and of the server's files in it. Other files may belong to another
 * service that shares the volume. Failures are ignored, as on NFS, where the files may be usable anyway.
 */
export function giveFilesToServer({ redisFiles, settings, logFile }: ServeOptions): void {
  const dir = realpathSync(redisFiles!.dir);
  if ((lstatSync(dir).mode & OPEN_TO_ALL) !== OPEN_TO_ALL) give(dir, false);
  const { rdb, aof, aofFolder } = namesOf(redisFiles!);
  const named = [rdb, `.${rdb}.ringlet`, aof, aofFolder].map((name) => join(dir, name));
  const { dataFolder, aclFile, tlsCertFile, tlsKeyFile, tlsCaFile } = settings;
  for (const path of [...named, dataFolder, logFile, aclFile, tlsCertFile, tlsKeyFile, tlsCaFile]) {
    if (path?.startsWith(`${dir}/`)) give(path, true);
  }
}

/** Never follows a symbolic link, which could lead to a file outside of the volume. */
function give(path: string, withContents: boolean): void {
  try {
    const stats = lstatSync(path);
    // Ringlet compares the change times of the files, so it leaves those with the right owner alone.
    if (stats.uid !== SERVER_ID) lchownSync(path, SERVER_ID, -1);
    if (!withContents || !stats.isDirectory()) return;
    for (const name of readdirSync(path)) give(join(path, name), true);
  } catch {
    // The server reports each file that it needs and cannot use.
  }
}

/** Returns false if the process lacks the capabilities SETGID and SETUID, and remains root. */
export function becomeServerUser(): boolean {
  try {
    process.setgroups!([]);
    process.setgid!(SERVER_ID);
    process.setuid!(SERVER_ID);
    return true;
  } catch {
    return false;
  }
}
