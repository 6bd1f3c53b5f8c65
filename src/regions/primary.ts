/** Ensures that a store has one ring, and that its primary never changes. */
import { messageOf, RingletError } from "../base/errors.ts";
import { REGION_NAMES, type RegionName } from "./places.ts";

/** Throws RingletError PRIMARY_CHANGED if the configured primary is not the stored one. */
export function requireSamePrimary(stored: RegionName, configured: RegionName): void {
  if (stored === configured) return;
  throw new RingletError(
    "PRIMARY_CHANGED",
    `nothing was run: the primary of this store is ${stored}, and cannot change to ${configured}. Set primary to "${stored}" again. To move it, import a snapshot into a new class`,
  );
}

/**
 * Resolves if an empty primary may found a ring. Unlisted regions are asked too, because a new list
 * may omit all members. `primaryOf` resolves to the primary that a region has, if any. Rejects with
 * RingletError PRIMARY_CHANGED, PRIMARY_EMPTY or REGION_UNREACHABLE.
 */
export async function requireNoRing(
  self: RegionName,
  primaryOf: (region: RegionName) => Promise<RegionName | undefined>,
): Promise<void> {
  const check = async (region: RegionName) => {
    const stored = await primaryOf(region).catch((error: unknown) => {
      throw new RingletError(
        "REGION_UNREACHABLE",
        `nothing was run: a new store must check that no region has data, and ${region} is unreachable (${messageOf(error)}). Try again`,
      );
    });
    if (stored === undefined) return;
    requireSamePrimary(stored, self);
    throw new RingletError(
      "PRIMARY_EMPTY",
      `nothing was run: the storage of the primary, ${self}, was deleted, and ${region} still has data. Restore that storage, or use a new class`,
    );
  };
  await Promise.all(REGION_NAMES.filter((region) => region !== self).map(check));
}
