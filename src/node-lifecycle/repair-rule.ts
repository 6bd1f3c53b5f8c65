/** Validates that tombstones are retained long enough for the permitted clock skew. */
import { SettingError, type Settings } from "../base/settings/settings.ts";

/**
 * The minimum ratio of `repairSettleMs` to `maxStampAheadMs`. A deletion counts as late after half
 * of `repairSettleMs`, as measured by clocks that may be skewed.
 */
const LEAST_RATIO = 4;

/**
 * Throws SettingError if tombstones could be purged while skewed clocks still disagree about their
 * age.
 */
export function requireTimeToSettle(settings: Settings): void {
  const least = LEAST_RATIO * settings.get("maxStampAheadMs");
  if (settings.get("repairSettleMs") >= least) return;
  throw new SettingError(
    "repairSettleMs",
    `must be at least ${least} ms (${LEAST_RATIO} times maxStampAheadMs), or deleted keys could reappear`,
  );
}
