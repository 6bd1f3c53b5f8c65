// Gives the data files to the image's user and becomes that user, if the server was started as root.

import {
  closeSync,
  constants,
  lchownSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
} from "node:fs";
import { join, resolve } from "node:path";
import { namesOf } from "../../backup/find.ts";
import type { ServeOptions } from "../serve/serve-options.ts";

/** The user and the group of the images of Redis and Valkey, which own existing volumes. */
export const SERVER_ID = 999;

/** Lets everybody create files in a directory, as in /tmp. */
const OPEN_TO_ALL = 0o003;

/** The Linux capabilities that the functions of this file need, with their bit numbers. */
const CAPABILITIES = { CHOWN: 0n, SETGID: 6n, SETUID: 7n };

/** Returns the needed capabilities that the process lacks, or none if the system does not say. */
export function missingCapabilities(): string[] {
  try {
    const status = readFileSync("/proc/self/status", "utf8");
    const effective = BigInt(`0x${/^CapEff:\s*(\w+)/m.exec(status)?.[1]}`);
    return Object.entries(CAPABILITIES)
      .filter(([, bit]) => ((effective >> bit) & 1n) === 0n)
      .map(([name]) => name);
  } catch {
    return [];
  }
}

/**
 * Changes the owner of `dir`, the server's files in it, and the log. Other files may belong to another
 * service that shares the volume. Failures are ignored, as on NFS, where the files may be usable anyway.
 */
export function giveFilesToServer({ redisFiles, settings, confFile, logFile }: ServeOptions): void {
  const { dir } = redisFiles!;
  if ((statSync(dir).mode & OPEN_TO_ALL) !== OPEN_TO_ALL) give(realpathSync(dir), false);
  const { rdb, aof, aofFolder } = namesOf(redisFiles!);
  const { dataFolder, aclFile, tlsCertFile, tlsKeyFile, tlsCaFile } = settings;
  const paths = [
    ...[rdb, `.${rdb}.ringlet`, aof, aofFolder].map((name) => join(dir, name)),
    ...[dataFolder, confFile?.path, aclFile, tlsCertFile, tlsKeyFile, tlsCaFile],
  ];
  for (const path of paths) if (path && resolve(path).startsWith(`${dir}/`)) give(path, true);
  if (logFile !== undefined) giveLog(logFile);
}

/** Creates the log file for the server, because it is often on another volume that only root can write. */
function giveLog(path: string): void {
  try {
    const { O_CREAT, O_NOFOLLOW, O_NONBLOCK, O_WRONLY } = constants;
    closeSync(openSync(path, O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_WRONLY));
    if (lstatSync(path).isFile()) give(path, false);
  } catch {
    // The server reports a log file that it cannot write.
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
