// Keeps backup jobs from taking an outdated file for a current one: such a file is renamed, or
// reported in the log with the remedy.

import { existsSync, lstatSync } from "node:fs";
import { dirname } from "node:path";
import { messageOf } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import { renameSync } from "../../runtime/node/files/busy-files.ts";
import { findAppendOnly } from "../find.ts";
import { SaveRecord } from "./file-identity.ts";
import { type RdbPlace, type SaveTarget, targetOf } from "./target.ts";

/** Returns `name`, or if that exists the first unused name of `name-2`, `name-3` and so on. */
export function unusedName(name: string): string {
  let unused = name;
  for (let number = 2; lstatSync(unused, { throwIfNoEntry: false }); number++) {
    unused = `${name}-${number}`;
  }
  return unused;
}

export const stalePathOf = (path: string): string => `${path}.stale`;

/** Renames the RDB file, and returns its new path. Throws the errors of the file system. */
export function setAside(path: string): string {
  const stale = unusedName(stalePathOf(path));
  renameSync(path, stale);
  return stale;
}

/** Warns if `dir` has append-only files of Redis. */
export function warnOfAppendOnly({ path, files }: SaveTarget, log: Logger): void {
  let found: ReturnType<typeof findAppendOnly>;
  try {
    found = findAppendOnly(dirname(path), files);
  } catch {
    // The start has logged that the files cannot be read.
  }
  if (found === undefined) return;
  log.warn(
    "Ringlet never updates Redis's append-only files, not even for BGREWRITEAOF, so a copy of them is not a current backup. For backups, send BGSAVE and copy the RDB file, or use redis-cli --rdb. The node imports these files only into a new data directory. Move them away to silence this warning.",
    { path: found.path },
  );
}

/** Returns a function that takes the role of an instance whenever that may have changed. */
export function watchStandby(place: RdbPlace, log: Logger) {
  const target = targetOf(place);
  let known = "owner";
  return (role: "owner" | "standby" | "joining"): void => {
    if (role !== known && role !== "owner") retireFile(target, role === "standby", log);
    known = role;
  };
}

/**
 * Handles the RDB file of an instance whose clients are served by another instance, where their
 * saves run. A standby renames the file if it has saved it. Never throws.
 */
function retireFile({ path, folder }: SaveTarget, isStandby: boolean, log: Logger): void {
  if (!existsSync(path)) return;
  const record = new SaveRecord(path, folder);
  // Instances that share a dir also share the file.
  if (record.otherDataFolder !== undefined) return;
  const cause = `This instance is ${isStandby ? "a standby" : "not an owner yet"}, so SAVE and BGSAVE write the RDB file of another instance`;
  const remedy = "For backups, use redis-cli --rdb, which works at every instance";
  let reason: string | undefined;
  try {
    if (isStandby && record.isOwnFile) {
      log.warn(
        `${cause}. Its own file is outdated, and has been renamed until a later save of this instance replaces it. ${remedy}.`,
        { path: setAside(path) },
      );
      return;
    }
  } catch (error) {
    reason = messageOf(error);
  }
  log.warn(`${cause}, and the file in its own dir is not a current backup. ${remedy}.`, {
    path,
    ...(reason && { reason }),
  });
}
