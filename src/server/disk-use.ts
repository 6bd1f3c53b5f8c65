// How near a node is to a full disk. INFO, the metrics, the log and status all ask here.

import { isNearlyFull } from "../store/disk/snapshot-space.ts";
import type { CommandHost } from "./session-command.ts";

type StoringNode = Pick<CommandHost, "diskTotals" | "persisted" | "strict">;

/** A single failure is not reported, because the next attempt often succeeds. */
const REPEATED_FAILURES = 2;

/** Returns a clause that continues "The node …" and a remedy, or undefined if it has enough space. */
export function diskWarning({ diskTotals, strict }: StoringNode): string | undefined {
  const space = diskTotals?.space(strict?.space?.own?.current);
  return space === undefined || !isNearlyFull(space)
    ? undefined
    : "is low on disk space, so its next snapshot or rewrite may not fit. Free space on the disk, enlarge it, or delete keys";
}

/** Returns the number of snapshots or rewrites that have failed since the last one that was written. */
export const failedRewrites = ({ persisted, strict }: StoringNode): number =>
  Math.max(persisted?.counters.failedRewrites ?? 0, strict?.space?.own?.failedSnapshots ?? 0);

export const keepsFailingRewrites = (node: StoringNode): boolean =>
  failedRewrites(node) >= REPEATED_FAILURES;

/** Returns true if strict databases refuse to grow, because a majority lacks disk space. */
export const isOutOfDiskSpace = ({ strict }: StoringNode): boolean =>
  strict?.space?.isFull === true;
