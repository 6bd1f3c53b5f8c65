/** Reaches the Unix sockets of a directory whose own path is too long for a socket. */
import { randomBytes } from "node:crypto";
import { symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RingletError } from "../../../base/errors.ts";
import { unlinkSync } from "../files/busy-files.ts";

/** The longest path of a Unix socket that works on all systems. */
const MAX_SOCKET_PATH_BYTES = 103;

export const fitsSocket = (path: string): boolean =>
  Buffer.byteLength(path) <= MAX_SOCKET_PATH_BYTES;

/**
 * Calls `use` with a path to the absolute `folder` that leaves enough space for the socket `name`.
 * The path may be a symbolic link that exists only during the call. Rejects with RingletError
 * DISK_FAILED if no link can be created.
 */
export async function withShortPath<T>(
  folder: string,
  name: string,
  use: (short: string) => Promise<T>,
): Promise<T> {
  if (fitsSocket(join(folder, name))) return use(folder);
  const link = shortLinkTo(folder, name);
  try {
    return await use(link);
  } finally {
    unlinkSync(link);
  }
}

/** Like withShortPath(), for a function that needs the path only until it returns. */
export function withShortPathSync<T>(folder: string, name: string, use: (short: string) => T): T {
  if (fitsSocket(join(folder, name))) return use(folder);
  const link = shortLinkTo(folder, name);
  try {
    return use(link);
  } finally {
    unlinkSync(link);
  }
}

function shortLinkTo(folder: string, name: string): string {
  let cause: unknown;
  for (const temporary of [tmpdir(), "/tmp", "/dev/shm"]) {
    const link = join(temporary, `ringlet-${randomBytes(8).toString("hex")}`);
    if (!fitsSocket(join(link, name))) continue;
    try {
      symlinkSync(folder, link);
      return link;
    } catch (error) {
      cause = error;
    }
  }
  throw new RingletError(
    "DISK_FAILED",
    `${folder} cannot be locked, because its path is long and no temporary directory is writable; nothing was changed. Use a shorter path, or set TMPDIR`,
    { cause },
  );
}
