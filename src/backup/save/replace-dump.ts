// Replaces the RDB file in `dir` atomically. Only the node's own last file is ever lost: any other
// file is kept under another name.

import { constants, existsSync, realpathSync, statSync } from "node:fs";
import { copyFile, type FileHandle, link, open, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { messageOf } from "../../base/errors.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { DiskFolder } from "../../runtime/node/disk/disk-folder.ts";
import { ImportRecord } from "../../runtime/node/disk/import-record.ts";
import { remove, rename } from "../../runtime/node/files/busy-files.ts";
import { isPresent } from "../../runtime/node/files/file-errors.ts";
import { findAppendOnly } from "../find.ts";
import { KnownFiles } from "../known-files.ts";
import { isNewerThan, readSaveMark, SaveRecord } from "./file-identity.ts";
import { FreeSpace } from "./free-space.ts";
import { findRedisIn, writtenBy } from "./other-writers.ts";
import { setAside, stalePathOf, unusedName } from "./stale-files.ts";
import type { SaveTarget } from "./target.ts";
import { isDiskError, withDiskAdvice, writeRdb } from "./write-rdb.ts";

/** How long the save of a stopping node waits for an election, in ms. */
const LAST_OUTAGE_MS = 5000;

/**
 * `isLast` is true for SHUTDOWN SAVE. A node with a data directory can stop even if it cannot read
 * all keys, as when the other members have already stopped. It then renames the outdated file, and
 * resolves to the reason. `signal` cancels the save while it reads the keys.
 */
export async function replaceDump(
  served: ServedNode,
  target: SaveTarget,
  isLast: boolean,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const { log } = served.node;
  const maySkip = isLast && target.folder !== "";
  const { files, folder, isMember } = target;
  const record = new SaveRecord(target.path, folder);
  const path = existsSync(target.path) ? realpathSync(target.path) : target.path;
  const part = `${path}.part`;
  let file: FileHandle | undefined;
  try {
    originOf(target, record);
    await remove(part, { force: true });
    file = await open(part, "wx+", 0o600);
    const appendOnlyBytes = findAppendOnly(dirname(target.path), files)?.bytes ?? 0;
    try {
      await writeRdb(served, file, {
        folder: dirname(path),
        space: new FreeSpace(dirname(path), folder),
        appendOnlyBytes,
        maxOutageMs: maySkip ? LAST_OUTAGE_MS : undefined,
        signal,
      });
    } catch (error) {
      if (!maySkip || isDiskError(error)) throw error;
      await remove(part, { force: true });
      log.warn(
        "The node stops without a current RDB file, and its data is in its data directory. For a backup, send SAVE while all keys are available.",
        existsSync(target.path) ? { previous: setAside(target.path) } : {},
      );
      return messageOf(error);
    }
    await copyPermissions(path, file);
    await file.sync();
    if (!(await isAt(file, part))) throw writtenBy("another process", part);
    const origin = originOf(target, record);
    if (origin === "imported") {
      const kept = await keep(path, "imported");
      log.info("The imported RDB file is kept under another name.", { path: kept });
    } else if (origin === "unknown") {
      log.warn(
        "The save replaces an RDB file that this node does not recognize, so that file is kept under another name. Delete it if you do not need it, or restore it with ringlet snapshot import.",
        { path: await keep(path, "kept") },
      );
    }
    const stale = stalePathOf(target.path);
    const replacesStale = origin === "missing" && record.covers(stale);
    if (folder !== "" && !isMember) await new ImportRecord(folder).forgo();
    // After a crash at any point, the record covers the file that is in place.
    await writeRecord(record, path, part);
    await moveDurably(part, path);
    if (folder !== "" && !isMember) new KnownFiles(files, folder).noteSaved(path);
    await writeRecord(record, path).catch(() => {});
    if (replacesStale) await remove(stale).catch(() => {});
    return undefined;
  } catch (error) {
    if (file !== undefined && (await isAt(file, part))) await remove(part);
    throw withDiskAdvice(error, dirname(path));
  } finally {
    await file?.close();
  }
}

type Origin = "missing" | "saved" | "imported" | "unknown";

/** Returns where the present file has come from. Throws RdbError if it must not be replaced. */
function originOf(target: SaveTarget, record: SaveRecord): Origin {
  const { path } = target;
  if (!isPresent(path)) return "missing";
  if (!statSync(path).isFile()) {
    throw new RdbError("RDB_REFUSED", `${path} is not a file. Move it away, or set dbfilename`);
  }
  if (record.isOwnFile) return "saved";
  if (isImported(target)) return "imported";
  const redis = readSaveMark(path) ? undefined : findRedisIn(dirname(path));
  if (redis !== undefined) throw writtenBy(`a running Redis server (process ${redis})`, path);
  return "unknown";
}

function isImported({ path, folder, isMember, modifiedAtStart }: SaveTarget): boolean {
  if (isMember) return false;
  const { mtimeMs } = statSync(path);
  // Without persistence, every start imports the file.
  if (folder === "") return mtimeMs === modifiedAtStart;
  const record = new ImportRecord(folder);
  return mtimeMs <= (record.imported.modifiedAt ?? -1) && !isNewerThan(path, record.path);
}

/** Gives the file a second name that is not in use, and returns it. */
async function keep(path: string, suffix: string): Promise<string> {
  const kept = unusedName(`${path}.${suffix}`);
  // Not every file system has hard links. Neither call overwrites a file.
  await link(path, kept).catch(() => copyFile(path, kept, constants.COPYFILE_EXCL));
  return kept;
}

/** Keeps the file readable for a backup job that runs as another user. */
async function copyPermissions(path: string, file: FileHandle): Promise<void> {
  const old = statSync(path, { throwIfNoEntry: false });
  if (old === undefined) return;
  await file
    .chown(old.uid, old.gid)
    .catch(() => file.chown(-1, old.gid))
    .catch(() => {});
  // The rights of the old group must not pass to another group.
  await file.chmod(old.mode & ((await file.stat()).gid === old.gid ? 0o777 : 0o707));
}

const isAt = async (file: FileHandle, path: string): Promise<boolean> =>
  (await file.stat()).ino === statSync(path, { throwIfNoEntry: false })?.ino;

async function writeRecord(record: SaveRecord, ...paths: string[]): Promise<void> {
  const part = `${record.path}.part`;
  await writeFile(part, record.covering(...paths), { flush: true });
  await moveDurably(part, record.path);
}

async function moveDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  await new DiskFolder(dirname(to)).syncNames();
}
