/** Tells errors that say nothing about a file from errors that mean that the file is missing. */
import { statSync } from "node:fs";
import { RingletError } from "../../../base/errors.ts";

/** Returns true if the process or the system had no free file descriptor. */
export const isOutOfDescriptors = (error: unknown): boolean =>
  /^E[MN]FILE$/.test((error as NodeJS.ErrnoException | undefined)?.code ?? "");

export const FREE_DESCRIPTORS =
  "Close unused connections and files, or raise the limit on open files (ulimit -n)";

/** Returns the error for a `cause` that isOutOfDescriptors() accepts. */
export const tooManyOpenFiles = (path: string, cause: unknown): RingletError =>
  new RingletError(
    "TOO_MANY_OPEN_FILES",
    `${path} cannot be opened, because there is no free file descriptor (${(cause as NodeJS.ErrnoException).code}); no data is lost. ${FREE_DESCRIPTORS}`,
    { cause },
  );

/** Unlike existsSync(), throws the system's error if it is unknown whether the file exists. */
export function isPresent(path: string): boolean {
  try {
    // After an ordinary stat of a socket, require() of Node.js 20 stops resolving symbolic links.
    statSync(path, { bigint: true });
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ENOTDIR") return false;
    throw error;
  }
}
