/** Sets aside the files of a data directory that has gone back in time. */
import { constants, copyFileSync, existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { renameSync } from "../files/busy-files.ts";
import { DiskFolder } from "./disk-folder.ts";
import { LMDB_FILE } from "./lmdb-persistence.ts";

const TABLE_FILES = /^(table-|changes-|manifest)/;
const DATA_FILES = /^(table-|changes-|strict-|manifest)/;

/**
 * Moves the data files into a new subdirectory, and resolves to its path. The LMDB file is copied,
 * and must be synced and idle. Until the caller clears its records, they still show that the
 * directory is old, so a start after a crash repeats the work.
 */
export async function setOldFilesAside(folder: string, isTableOnly = false): Promise<string> {
  let number = 1;
  while (existsSync(join(folder, `.old-${number}`))) number++;
  const aside = join(folder, `.old-${number}`);
  mkdirSync(aside, { mode: 0o700 });
  copyFileSync(join(folder, LMDB_FILE), join(aside, LMDB_FILE), constants.COPYFILE_FICLONE);
  const moved = isTableOnly ? TABLE_FILES : DATA_FILES;
  for (const name of readdirSync(folder)) {
    if (moved.test(name)) renameSync(join(folder, name), join(aside, name));
  }
  const disk = new DiskFolder(aside);
  await disk.sync(LMDB_FILE);
  await disk.syncNames();
  await new DiskFolder(folder).syncNames();
  return aside;
}
