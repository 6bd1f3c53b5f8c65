/**
 * Opens ringlet.mdb, which holds everything in a data directory except the table. If the file is
 * damaged, the node recovers from other members, salvages what is readable, or refuses to start.
 */

import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import type { Logger } from "../../../base/logger.ts";
import { DataDamage } from "../../../store/disk/damage.ts";
import { damagedName } from "../../../store/disk/files.ts";
import type { Persistence } from "../../../store/persistence.ts";
import { renameSync } from "../files/busy-files.ts";
import { isPresent } from "../files/file-errors.ts";
import { readableEntries } from "./lmdb-check.ts";
import { LMDB_FILE, openLmdbFile } from "./lmdb-persistence.ts";

export interface RecordsOptions {
  readonly folder: string;
  readonly log: Logger;
  /**
   * The minimum number of transactions in the file. If undefined, the file does not have to exist.
   */
  readonly transaction: number | undefined;
  /** True if the contents can be recovered from other members. */
  readonly isBackedUp: boolean;
  /** True if the node should start with whatever data is still readable. */
  readonly acceptsLoss: boolean;
  /** Called after the file has been closed. */
  closed(): Promise<void>;
}

/**
 * Opens the file. Throws the same errors as openLmdbFile(), and DataDamage if the file is missing
 * or older than expected.
 */
export async function openRecords(options: RecordsOptions): Promise<Persistence> {
  const { folder, log, isBackedUp, acceptsLoss, closed } = options;
  const path = join(folder, LMDB_FILE);
  try {
    if (options.transaction !== undefined) requireFile(path);
    return await openLmdbFile(folder, closed, options.transaction);
  } catch (error) {
    if (!(error instanceof DataDamage) || !(isBackedUp || acceptsLoss)) throw error;
    const reason = error.what;
    const { entries, losses } = isPresent(path) ? readableEntries(path) : NOTHING;
    if (isPresent(path))
      renameSync(path, join(folder, damagedName(LMDB_FILE, readdirSync(folder))));
    const persistence = await openLmdbFile(folder, closed);
    if (!acceptsLoss) {
      log.error(
        "The file with the collections and the map is damaged. The node starts without them, and gets them from the other members. The damaged file was renamed to *.damaged. Delete it after the node has recovered.",
        { reason },
      );
      return persistence;
    }
    const changes = entries.map((entry) => ({ kind: "put", ...entry }) as const);
    await persistence.write(changes, true);
    log.error("The collections are damaged. This node continues with the part that can be read.", {
      reason,
      records: entries.length,
      givenUp: losses.join(", "),
    });
    return persistence;
  }
}

const NOTHING = { entries: [], losses: [] };

function requireFile(path: string): void {
  if (!isPresent(path)) throw new DataDamage("DATA_CORRUPT", `${path} is missing`);
  if (statSync(path).size === 0) throw new DataDamage("DATA_CORRUPT", `${path} is empty`);
}
