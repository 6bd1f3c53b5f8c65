/** The data directory of an instance, which may become a different member several times. */

import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { RingletError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/logger.ts";
import { HOW_TO_CHANGE_MODE } from "../../../base/mode-advice.ts";
import { type PersistedTopology, readTopology } from "../../../cluster/membership/persisted.ts";
import { persistedFiles } from "../../../store/disk/files.ts";
import { OURS, openDataFolder, unusable } from "../disk/data-folder.ts";
import { removeSync, renameSync } from "../files/busy-files.ts";
import { isPresent } from "../files/file-errors.ts";

/** Exists while files are being discarded, so that the next start can finish after a crash. */
const DISCARDING = ".discarding";
/** Holds the files of the last member that the cluster removed while it was down. */
const STALE = ".stale";

/** Reads the stored membership. Rejects with DATA_FOREIGN, or any error of openDataFolder(). */
export async function readMembership(
  folder: string,
  log: Logger,
  acceptsLoss: boolean,
): Promise<PersistedTopology | undefined> {
  try {
    if (isPresent(join(folder, DISCARDING))) discardMember(folder, "stale");
  } catch (cause) {
    throw unusable(folder, cause);
  }
  const data = await openDataFolder(folder, { log, hasOthers: true, acceptsLoss });
  try {
    const stored = await readTopology(data.persistence);
    if (stored !== undefined || persistedFiles(data.disk.names()).length === 0) return stored;
    throw new RingletError(
      "DATA_FOREIGN",
      `${folder} holds keys but no cluster membership; nothing was changed. To make a standalone node the first member of a cluster, start it with only its own address in peers (--peers), instead of discover. ${HOW_TO_CHANGE_MODE}`,
    );
  } finally {
    await data.close();
  }
}

/** Deletes the files of a member that has left, or sets those of a stale member aside. */
export function discardMember(folder: string, why: "left" | "stale"): void {
  const discarding = join(folder, DISCARDING);
  mkdirSync(discarding, { recursive: true, mode: 0o700 });
  for (const name of readdirSync(folder)) {
    if (OURS.test(name)) renameSync(join(folder, name), join(discarding, name));
  }
  removeSync(why === "left" ? discarding : join(folder, STALE), { recursive: true, force: true });
  if (why === "stale") renameSync(discarding, join(folder, STALE));
}
