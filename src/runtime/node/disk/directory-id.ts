/**
 * Ties the records of a data directory to its other files. The records and the manifest store the
 * same random ID, which a move or a copy of the whole directory retains.
 *
 * The ID is stored in the records first, so only the manifest can lack it. A release without IDs
 * drops it from the manifest, and may then replace the records. The records are checked again once
 * this release has rewritten the manifest.
 */
import { randomBytes } from "node:crypto";
import { constants, copyFileSync } from "node:fs";
import { join } from "node:path";
import { fromLatin1, latin1 } from "../../../base/latin1.ts";
import type { Logger } from "../../../base/logger.ts";
import { DataDamage } from "../../../store/disk/damage.ts";
import { damagedName } from "../../../store/disk/files.ts";
import type { FoundManifest } from "../../../store/disk/manifest.ts";
import { AREA, type Change, type Persistence } from "../../../store/persistence.ts";
import { RECORDS_FILE } from "../../../store/records-file/record-entries.ts";
import type { DiskFolder } from "./disk-folder.ts";

export interface OpenedRecords {
  readonly disk: DiskFolder;
  readonly persistence: Persistence;
  /** The name of the file from which the records were read. */
  readonly name: string;
}

/** Records from LMDB had no checksums. With two copies, a flipped bit does not make them look foreign. */
const ID_KEYS = [Uint8Array.of(AREA.identity, 0xfd), Uint8Array.of(AREA.identity, 0xfe)];
const DIRECTORY_ID_BYTES = 16;
const ALL_AREAS = { from: Uint8Array.of(0), to: Uint8Array.of(0xff) };

/**
 * Checks the records against the manifest, and sets `disk.directoryId` if the directory has an ID.
 * Rejects with DataDamage if the records belong to another directory. With `acceptsLoss`, such
 * records are set aside instead.
 */
export async function checkDirectoryId(
  records: OpenedRecords,
  manifest: FoundManifest,
  { acceptsLoss, log }: { readonly acceptsLoss: boolean; readonly log: Logger },
): Promise<void> {
  const { disk, persistence, name } = records;
  const expected = manifest.state === "whole" ? manifest.contents.records?.directoryId : undefined;
  const values = await Promise.all(ID_KEYS.map((key) => persistence.get(key)));
  const stored = values.filter((value) => value !== undefined).map((value) => latin1(value));
  if (expected === undefined || stored.includes(expected)) {
    disk.directoryId = expected ?? stored[0];
    return;
  }
  // The file that has replaced a damaged one is empty, or has only the records that were readable.
  if (stored.length === 0 && (acceptsLoss || (await isEmpty(persistence)))) {
    return storeId(records, expected);
  }
  const what = `${disk.place}/${name} belongs to another data directory than the manifest beside it`;
  if (!acceptsLoss) throw new DataDamage("DATA_FOREIGN", what);
  const aside = damagedName(RECORDS_FILE, disk.names());
  copyFileSync(join(disk.place, RECORDS_FILE), join(disk.place, aside), constants.COPYFILE_FICLONE);
  await disk.sync(aside);
  await disk.syncNames();
  await storeId(records, expected, [{ kind: "clear", ...ALL_AREAS }]);
  log.error(
    "The file with the ACL users, functions and collections was set aside. This node continues without them.",
    { reason: what, file: aside },
  );
}

/** Gives the directory an ID unless it has one. After a failure, the next start tries again. */
export async function assignDirectoryId(records: OpenedRecords): Promise<void> {
  if (records.disk.directoryId !== undefined) return;
  // A node must start on a full disk.
  await storeId(records, randomBytes(DIRECTORY_ID_BYTES).toString("hex")).catch(() => {});
}

async function storeId(
  { disk, persistence }: OpenedRecords,
  id: string,
  before: readonly Change[] = [],
): Promise<void> {
  const puts = ID_KEYS.map((key): Change => ({ kind: "put", key, value: fromLatin1(id) }));
  await persistence.write([...before, ...puts], true);
  disk.directoryId = id;
}

const isEmpty = async (persistence: Persistence): Promise<boolean> =>
  (await persistence.scan(ALL_AREAS.from, ALL_AREAS.to, { entries: 1 })).length === 0;
