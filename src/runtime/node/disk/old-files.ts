/** Sets aside the files of a data directory that has gone back in time. */
import { constants, copyFileSync, existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { RECORDS_FILE } from "../../../store/records-file/record-entries.ts";
import { renameSync } from "../files/busy-files.ts";
import { DiskFolder } from "./disk-folder.ts";
import { LMDB_FILE } from "./placeholder.ts";

const TABLE_FILES = /^(table-|changes-|manifest)/;
const DATA_FILES = /^(table-|changes-|strict-|manifest)/;

/**
 * Moves the data files into a new subdirectory, and resolves to its path. The records are copied,
 * and must be synced and idle. Until the caller clears the records, they still show that the
 * directory is old, so a start after a crash repeats the work.
 */
export async function setOldFilesAside(folder: string, isTableOnly = false): Promise<string> {
  let number = 1;
  while (existsSync(join(folder, `.old-${number}`))) number++;
  const aside = join(folder, `.old-${number}`);
  mkdirSync(aside, { mode: 0o700 });
  const copied = readdirSync(folder).filter((name) => name === LMDB_FILE || name === RECORDS_FILE);
  for (const name of copied) {
    copyFileSync(join(folder, name), join(aside, name), constants.COPYFILE_FICLONE);
  }
  const moved = isTableOnly ? TABLE_FILES : DATA_FILES;
  for (const name of readdirSync(folder)) {
    if (moved.test(name)) renameSync(join(folder, name), join(aside, name));
  }
  const disk = new DiskFolder(aside);
  for (const name of copied) await disk.sync(name);
  await disk.syncNames();
  await new DiskFolder(folder).syncNames();
  return aside;
}
