// Makes the name of a new or renamed file survive a power loss.
import { closeSync, fsyncSync, openSync } from "node:fs";
import { dirname } from "node:path";

/** Syncs the directory that contains `path`, if the system allows it. */
export function syncName(path: string): void {
  let directory: number | undefined;
  try {
    directory = openSync(dirname(path), "r");
    fsyncSync(directory);
  } catch {
    // Windows and some network file systems cannot sync a directory.
  } finally {
    if (directory !== undefined) closeSync(directory);
  }
}
