// Writes LMDB databases and data directories as releases up to 0.9.0 did.
import fs from "node:fs";
import { join } from "node:path";
import { open } from "lmdb";
import { SILENT } from "../../../../../src/base/logger.ts";
import { openDataFolder } from "../../../../../src/runtime/node/disk/data-folder.ts";
import { DiskFolder } from "../../../../../src/runtime/node/disk/disk-folder.ts";
import { LMDB_FILE } from "../../../../../src/runtime/node/disk/placeholder.ts";
import { manifestLine, readManifest } from "../../../../../src/store/disk/manifest.ts";
import type { Entry, Persistence } from "../../../../../src/store/persistence.ts";
import { RECORDS_FILE } from "../../../../../src/store/records-file/record-entries.ts";

/** An entry without a value is deleted. */
export type Transaction = readonly { readonly key: Uint8Array; readonly value?: Uint8Array }[];

/** Commits and syncs each transaction. Windows has no overlapping syncs. */
export async function writeLmdb(
  folder: string,
  transactions: readonly Transaction[],
  overlappingSync = true,
): Promise<void> {
  const path = join(folder, LMDB_FILE);
  fs.rmSync(`${path}-lock`, { force: true });
  const database = open({ path, overlappingSync, keyEncoding: "binary", encoding: "binary" });
  for (const changes of transactions) {
    await database.batch(() => {
      for (const { key, value } of changes) {
        if (value === undefined) database.remove(key);
        else database.put(key, value);
      }
    });
    await database.flushed;
  }
  await database.close();
}

export const entriesOf = (persistence: Persistence): Promise<readonly Entry[]> =>
  persistence.scan(Uint8Array.of(0), Uint8Array.of(0xff));

/** Moves the records of a closed directory into an LMDB database. */
export async function toLmdb(folder: string): Promise<string> {
  const data = await openDataFolder(folder, { log: SILENT, hasOthers: false, acceptsLoss: false });
  const entries = await entriesOf(data.persistence).finally(data.close);
  for (const name of [LMDB_FILE, RECORDS_FILE]) fs.rmSync(join(folder, name));
  await writeLmdb(folder, [entries]);
  const found = readManifest(new DiskFolder(folder));
  if (found.state === "whole") {
    const records = { transaction: 1, directoryId: found.contents.records?.directoryId };
    fs.writeFileSync(join(folder, "manifest"), manifestLine({ ...found.contents, records }));
  }
  return folder;
}
