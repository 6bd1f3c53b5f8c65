/**
 * The table of all settings. Command-line flags, environment variables, CONFIG GET, CONFIG SET and
 * the reference documentation are derived from it.
 */
import { CLIENT_SETTINGS } from "./client-settings.ts";
import { DATA_SETTINGS } from "./data-settings.ts";
import { ENTROPY_SETTINGS } from "./entropy-settings.ts";
import { optionOf } from "./flag.ts";
import { GROUP_SETTINGS } from "./group-settings.ts";
import { LATENCY_SETTINGS } from "./latency-settings.ts";
import { LINK_SETTINGS } from "./link-settings.ts";
import { MAP_SETTINGS } from "./map-settings.ts";
import { MEMBER_SETTINGS } from "./member-settings.ts";
import { RING_SETTINGS } from "./ring-settings.ts";
import { SCRIPT_SETTINGS } from "./script-settings.ts";
import { SEARCH_SETTINGS } from "./search-settings.ts";
import type { Setting } from "./setting.ts";

/** All settings by name. */
export const SETTINGS = {
  ...CLIENT_SETTINGS,
  ...DATA_SETTINGS,
  ...SCRIPT_SETTINGS,
  ...SEARCH_SETTINGS,
  ...LATENCY_SETTINGS,
  ...RING_SETTINGS,
  ...LINK_SETTINGS,
  ...MEMBER_SETTINGS,
  ...MAP_SETTINGS,
  ...ENTROPY_SETTINGS,
  ...GROUP_SETTINGS,
} as const;

export type SettingName = keyof typeof SETTINGS;

type ValueOf<S> = S extends { type: "choice"; choices: readonly (infer C)[] }
  ? C
  : S extends { type: "text" }
    ? string
    : S extends { type: "boolean" }
      ? boolean
      : number;

/** The value of every setting, by name. */
export type SettingValues = { readonly [N in SettingName]: ValueOf<(typeof SETTINGS)[N]> };

/** The names of all settings, in table order. */
export const settingNames = Object.keys(SETTINGS) as readonly SettingName[];

/** Returns the name of the createNode() option for a setting. */
export function optionFor(name: SettingName): string {
  const { flag }: Setting = SETTINGS[name];
  return flag === undefined ? name : optionOf(flag);
}
