/** Replaces the contents of a user's file atomically, so that a crash leaves the old or the new. */
import {
  accessSync,
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  fsyncSync,
  openSync,
  realpathSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { removeSync, renameSync } from "./busy-files.ts";
import { syncName } from "./sync-name.ts";

/**
 * Follows symbolic links, and preserves the permissions of the file. A new file is private. Throws
 * the error of the file system, in which case the file has either the old or the new bytes.
 */
export function replaceFile(path: string, bytes: Uint8Array): void {
  const old = statSync(path, { throwIfNoEntry: false });
  const target = old ? realpathSync(path) : path;
  // Renaming would replace even a file that its owner has made read-only.
  if (old) accessSync(target, constants.W_OK);
  const temporary = `${target}.${process.pid}.tmp`;
  removeSync(temporary, { force: true });
  const file = openSync(temporary, "wx", 0o600);
  try {
    try {
      if (old) {
        const isOwned = succeeds(() => fchownSync(file, old.uid, old.gid));
        const hasGroup = isOwned || succeeds(() => fchownSync(file, -1, old.gid));
        // The rights of the old group must not pass to another group.
        fchmodSync(file, old.mode & (hasGroup ? 0o777 : 0o707));
      }
      writeFileSync(file, bytes);
      fsyncSync(file);
    } finally {
      closeSync(file);
    }
    renameSync(temporary, target);
  } catch (error) {
    removeSync(temporary, { force: true });
    throw error;
  }
  syncName(target);
}

function succeeds(attempt: () => void): boolean {
  try {
    attempt();
    return true;
  } catch {
    return false;
  }
}
