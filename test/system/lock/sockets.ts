// Finds and deletes the lock sockets of a data directory, as a script against "stale locks" does.
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";

/** Returns the paths of the sockets in a directory and its subdirectories. */
export const socketsIn = (folder: string): string[] =>
  readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return socketsIn(path);
    return entry.isSocket() ? [path] : [];
  });

/** Returns the number of deleted sockets. */
export function deleteSockets(folder: string): number {
  const sockets = socketsIn(folder);
  for (const path of sockets) rmSync(path);
  return sockets.length;
}
