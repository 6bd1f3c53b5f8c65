/** Detects strict databases on the disk that do not match --strict or --strict-shards. */

import { RingletError } from "../base/errors.ts";
import { HOW_TO_CHANGE_MODE } from "../base/mode-advice.ts";
import { GroupStore } from "../group/storage/group-store.ts";
import type { Persistence } from "../store/persistence.ts";

/**
 * The display name of the group. FULL_NAME adds the group number, which is always 0. No other group
 * can have this full name.
 */
export const NAME = "strict databases";
export const FULL_NAME = `${NAME}\n0`;
/** The full name of the group of any shard. A member is in one shard, so one name is enough. */
export const SHARD_NAME = `${NAME}\nshard`;

/**
 * Resolves to true if the disk contains a shard. Rejects with RingletError STRICT_SHARDS_TOO_LATE if
 * shards are wanted and the disk contains strict databases without shards.
 */
export async function hasShard(persistence: Persistence, isWanted: boolean): Promise<boolean> {
  const names = await GroupStore.namesIn(persistence);
  if (!isWanted || !names.includes(FULL_NAME)) return names.includes(SHARD_NAME);
  throw new RingletError(
    "STRICT_SHARDS_TOO_LATE",
    `the --data directory contains strict databases that were created without shards, and shards cannot be enabled later; nothing was changed. Start the node without --strict-shards. ${HOW_TO_CHANGE_MODE}`,
  );
}

/** Resolves to true if the disk contains strict databases. */
export async function hasStrictLog(persistence: Persistence): Promise<boolean> {
  const names = await GroupStore.namesIn(persistence);
  return names.includes(FULL_NAME) || names.includes(SHARD_NAME);
}

/** Rejects with RingletError STRICT_LEFT_OUT if the disk contains strict databases. */
export async function refuseLeftOut(persistence: Persistence): Promise<void> {
  if (!(await hasStrictLog(persistence))) return;
  throw new RingletError(
    "STRICT_LEFT_OUT",
    `the --data directory contains strict databases, which this start would make inaccessible; nothing was changed. Start the node with --strict all, or with the list of databases that it had before. ${HOW_TO_CHANGE_MODE}`,
  );
}
