/** Detects strict databases on the disk of a node that was started without --strict. */
import { RingletError } from "../base/errors.ts";
import { GroupStore } from "../group/group-store.ts";
import type { Persistence } from "../store/persistence.ts";

/**
 * The display name of the group. FULL_NAME adds the group number, which is always 0. No other group
 * can have this full name.
 */
export const NAME = "strict databases";
export const FULL_NAME = `${NAME}\n0`;

/** Rejects with RingletError STRICT_LEFT_OUT if the disk contains strict databases. */
export async function refuseLeftOut(persistence: Persistence): Promise<void> {
  const names = await GroupStore.namesIn(persistence);
  if (!names.includes(FULL_NAME)) return;
  throw new RingletError(
    "STRICT_LEFT_OUT",
    "the --data directory contains strict databases, which are not accessible without --strict; nothing was changed. Start the node with --strict as before, or use another directory",
  );
}
