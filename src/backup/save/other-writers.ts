// Detects other running servers that write the same RDB file.

import { readdirSync, readFileSync, readlinkSync, realpathSync, statSync } from "node:fs";
import type { Server } from "node:net";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { RdbError } from "../../rdb/rdb-error.ts";
import { isLocked, SUPERVISOR_LOCK } from "../../runtime/node/disk/directory-lock.ts";
import { listenAt, probe } from "../../runtime/node/disk/lock-socket.ts";
import { removeSync } from "../../runtime/node/files/busy-files.ts";
import { SaveRecord } from "./file-identity.ts";
import type { SaveTarget } from "./target.ts";

export const writtenBy = (who: string, path: string): RdbError =>
  new RdbError(
    "RDB_REFUSED",
    `${who} writes ${path}, so this node does not replace it. If several servers share this dir, give each its own dbfilename`,
  );

/**
 * Makes this server the only writer of the file, until the result is closed. Rejects with RdbError
 * if another Ringlet server is the writer.
 */
export async function claimFile({ path, folder }: SaveTarget): Promise<Server | undefined> {
  // The lock of a data directory also shows a server in another container, or of an older release.
  const other = new SaveRecord(path, folder).otherDataFolder;
  if (other !== undefined) {
    const locks = await Promise.all([other, join(other, SUPERVISOR_LOCK)].map(isLocked));
    if (locks.includes(true)) throw writtenBy(`the running server with the data in ${other}`, path);
  }
  let server: Server | undefined;
  try {
    server = await listenAt(await socketFor(path), () => "");
  } catch {
    // A system without local sockets must still be able to save.
    return undefined;
  }
  if (server === undefined) throw writtenBy("another running server", path);
  return server;
}

/** Returns the address of the socket that the writer of a file listens on. */
async function socketFor(path: string): Promise<string> {
  const { createHash } = await import("node:crypto");
  const { dev, ino } = statSync(dirname(path), { bigint: true });
  // Some file systems have no inode numbers.
  const file = `${dev}:${ino || realpathSync(dirname(path))}:${basename(path)}`;
  const name = `ringlet-rdb-${createHash("sha256").update(file).digest("hex").slice(0, 24)}`;
  if (process.platform === "linux") return `\0${name}`;
  if (process.platform === "win32") return `\\\\.\\pipe\\${name}`;
  const socket = join(tmpdir(), name);
  if ((await probe(socket)).state === "absent") removeSync(socket, { force: true });
  return socket;
}

/**
 * Returns the process ID of a Redis or Valkey server whose working directory is `dir`. Only Linux
 * reports that, and only for the processes that this user may inspect.
 */
export function findRedisIn(dir: string): string | undefined {
  // The server of the Redis image has the same name.
  const isRedis = (id: string) =>
    id !== readlinkSync("/proc/self") &&
    readlinkSync(`/proc/${id}/cwd`) === realpathSync(dir) &&
    /^(redis|valkey)-server$/m.test(readFileSync(`/proc/${id}/comm`, "latin1"));
  const ids = unlessFailing(() => readdirSync("/proc"));
  return ids?.find((id) => /^\d+$/.test(id) && unlessFailing(() => isRedis(id)));
}

function unlessFailing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
