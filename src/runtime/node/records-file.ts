/**
 * The file of a data folder that keeps all but the table (ringlet.mdb), and what becomes of it where it is damaged: other members know what
 * it says, or can do without it; or it is the node's alone.
 */
import { existsSync, renameSync, statSync } from "node:fs";
import { join } from "node:path";
import type { Logger } from "../../base/logger.ts";
import { DataDamage } from "../../store/disk/damage.ts";
import type { Persistence } from "../../store/persistence.ts";
import { readableEntries } from "./lmdb-check.ts";
import { LMDB_FILE, openLmdbFile } from "./lmdb-persistence.ts";

export interface RecordsOptions {
  readonly folder: string;
  readonly log: Logger;
  /** Transactions that the file must have had; undefined: it need not be there. */
  readonly transaction: number | undefined;
  /** Whether other members know what it says. */
  readonly isBackedUp: boolean;
  /** Whether the node shall go on with what can be read. */
  readonly acceptsLoss: boolean;
  /** Called behind its end. */
  closed(): Promise<void>;
}

/** Throws as openLmdbFile(), and DataDamage where a file that should be there is not, or is an older one. */
export async function openRecords(options: RecordsOptions): Promise<Persistence> {
  const { folder, log, isBackedUp, acceptsLoss, closed } = options;
  const path = join(folder, LMDB_FILE);
  try {
    if (options.transaction !== undefined) requireFile(path);
    return await openLmdbFile(folder, closed, options.transaction);
  } catch (error) {
    if (!(error instanceof DataDamage) || !(isBackedUp || acceptsLoss)) throw error;
    const reason = error.what;
    const { entries, losses } = existsSync(path) ? readableEntries(path) : NOTHING;
    if (existsSync(path)) renameSync(path, asideOf(path));
    const persistence = await openLmdbFile(folder, closed);
    if (!acceptsLoss) {
      log.error(
        "The file with the collections and the map is damaged. The node starts without them, and gets them from the other members. The damaged file is now called *.damaged: remove it when the node is well again.",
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
  if (!existsSync(path)) throw new DataDamage("DATA_CORRUPT", `${path} is missing`);
  if (statSync(path).size === 0) throw new DataDamage("DATA_CORRUPT", `${path} is empty`);
}

/** A name for a damaged file, which nothing has. */
function asideOf(path: string): string {
  const name = `${path}.damaged`;
  let free = name;
  for (let time = 2; existsSync(free); time++) free = `${name}-${time}`;
  return free;
}
