/** Validates the options that route requests, which regionalObject() and storeClient() share. */
import { type OptionReader, wrongOption } from "../../../base/options/options.ts";
import { choice } from "../../../base/options/readers.ts";
import { SettingError } from "../../../base/settings/setting-error.ts";
import { REGION_NAMES, type RegionName } from "../../../regions/places.ts";
import type { RoutingRules } from "../../../regions/routing.ts";

const region: OptionReader<RegionName> = (value, at) =>
  choice(REGION_NAMES)(typeof value === "string" ? value.trim().toLowerCase() : value, at);

export const regionList: OptionReader<readonly RegionName[]> = (value, at) => {
  if (!Array.isArray(value)) throw wrongOption(at, 'an array, as in ["enam", "weur"]', value);
  return [...new Set(value.map((each, i) => region(each, `${at}[${i}]`)))];
};

export const ROUTING_READERS = {
  regions: regionList,
  primary: region,
  writes: choice(["primary", "nearest"] as const),
} as const;

/** Throws SettingError. */
export function readRouting(given: Partial<Record<keyof RoutingRules, unknown>>): RoutingRules {
  const regions = regionList(given.regions, "regions");
  const primary = region(given.primary, "primary");
  if (!regions.includes(primary)) {
    throw new SettingError("primary", `${primary} is not listed: add it to regions`);
  }
  return { regions, primary, writes: ROUTING_READERS.writes(given.writes ?? "primary", "writes") };
}
