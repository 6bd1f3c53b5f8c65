/**
 * Opens ringlet.records, which a new standalone node has instead of an LMDB database.
 *
 * Such a directory has a placeholder under the name of the LMDB file. Release 0.1.0 reads no manifest,
 * and the others read none that is missing or damaged. They refuse the placeholder as a truncated
 * database, whereas they would take a missing file for a first start, and serve without ACL users.
 */
import { areEqualBytes } from "../../../base/compare-bytes.ts";
import { fromLatin1 } from "../../../base/latin1.ts";
import type { DiskFile } from "../../../store/disk/disk.ts";
import { DRAFT_END, persistedFiles, UNUSED_END } from "../../../store/disk/files.ts";
import { recreateFile } from "../../../store/disk/leftovers.ts";
import type { FoundManifest } from "../../../store/disk/manifest.ts";
import type { Persistence } from "../../../store/persistence.ts";
import { FilePersistence } from "../../../store/records-file/file-persistence.ts";
import { RECORDS_FILE } from "../../../store/records-file/record-entries.ts";
import { nodeRuntime } from "../node-runtime.ts";
import type { DiskFolder } from "./disk-folder.ts";
import { LMDB_FILE } from "./lmdb-persistence.ts";
import type { RecordsOptions } from "./lmdb-records.ts";

/** Release 0.1.0 needs at least 160 bytes, with LMDB's magic number at byte 24. */
const PLACEHOLDER =
  "This is not a database.\n\xde\xc0\xef\xbe\n" +
  "This directory has version 8 or later, and stores its records in ringlet.records.\n" +
  "This file keeps Ringlet 0.7.0 and earlier from opening the directory.\n";
/** An LMDB file has at least two pages of this size. */
const LMDB_PAGE_BYTES = 4096;

/**
 * Returns true if the directory has a records file or should get one, and false for LMDB. A member
 * sets aside the records of a directory without keys, as a failed standalone start leaves it.
 */
export function chooseRecordsFile(
  disk: DiskFolder,
  manifest: FoundManifest,
  isStandalone: boolean,
): boolean {
  // A backup may have been copied over a directory of the other kind, so the manifest comes first.
  if (manifest.state === "whole") return manifest.contents.records?.isFile === true;
  const names = disk.names();
  const lmdb = stateOfLmdbFile(disk);
  const hasTable = manifest.state !== "none" || persistedFiles(names).length > 0;
  if (lmdb === "database") return false;
  if (lmdb !== "placeholder" && !names.includes(RECORDS_FILE)) {
    return isStandalone && lmdb === "missing" && !hasTable;
  }
  if (isStandalone || hasTable) return true;
  if (lmdb !== "missing") disk.remove(LMDB_FILE);
  if (names.includes(RECORDS_FILE)) disk.rename(RECORDS_FILE, `${RECORDS_FILE}${UNUSED_END}`);
  return false;
}

/** Opens or creates the records file and the placeholder. Rejects like FilePersistence.open(). */
export async function openRecordsFile(
  disk: DiskFolder,
  { log, acceptsLoss, transaction, closed }: Omit<RecordsOptions, "folder" | "isBackedUp">,
): Promise<Persistence> {
  const lmdb = stateOfLmdbFile(disk);
  let placeholder: DiskFile | undefined;
  const persistence = await FilePersistence.open({
    disk,
    runtime: nodeRuntime,
    log,
    acceptsLoss,
    // The placeholder is created after the records file, so it shows that the file has existed.
    least: transaction ?? (lmdb === "missing" ? undefined : 0),
    closed: async () => {
      placeholder?.close();
      await closed();
    },
  });
  try {
    if (lmdb === "missing" || lmdb === "damaged") await writePlaceholder(disk);
    // See DiskFolder.anchorTo().
    placeholder = disk.open(LMDB_FILE);
  } catch (error) {
    await persistence.close();
    throw error;
  }
  disk.records = () => ({ transaction: persistence.transaction, isFile: true });
  return persistence;
}

function stateOfLmdbFile(disk: DiskFolder): "missing" | "database" | "placeholder" | "damaged" {
  if (!disk.names().includes(LMDB_FILE)) return "missing";
  const size = disk.size(LMDB_FILE);
  if (size >= LMDB_PAGE_BYTES) return "database";
  const bytes = new Uint8Array(size);
  disk.read(LMDB_FILE, 0, bytes);
  return areEqualBytes(bytes, fromLatin1(PLACEHOLDER)) ? "placeholder" : "damaged";
}

async function writePlaceholder(disk: DiskFolder): Promise<void> {
  const draft = `${LMDB_FILE}${DRAFT_END}`;
  const file = recreateFile(disk, draft, fromLatin1(PLACEHOLDER));
  await file.sync().finally(() => file.close());
  disk.rename(draft, LMDB_FILE);
  await disk.syncNames();
}
