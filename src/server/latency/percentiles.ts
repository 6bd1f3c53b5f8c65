// Parses the setting latency-tracking-info-percentiles.

import { SettingError } from "../../base/settings/setting-error.ts";

const MAX_PERCENTILES = 100;

/** Parses a list such as "50 99 99.9". Throws SettingError with the texts of Redis. */
export function parsePercentiles(text: string): number[] {
  const percentiles = (text.match(/\S+/g) ?? []).map(Number);
  if (percentiles.some(Number.isNaN)) {
    throw refused("Invalid latency-tracking-info-percentiles parameters");
  }
  if (percentiles.some((percent) => percent < 0 || percent > 100)) {
    throw refused("latency-tracking-info-percentiles parameters should sit between [0.0,100.0]");
  }
  if (percentiles.length > MAX_PERCENTILES) {
    throw refused(`give at most ${MAX_PERCENTILES} percentiles`);
  }
  return percentiles;
}

const refused = (reason: string) => new SettingError("latencyTrackingInfoPercentiles", reason);
