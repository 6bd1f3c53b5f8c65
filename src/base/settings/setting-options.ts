/**
 * Settings as createNode() options. An option is named after its flag, in camel case (`maxclients`),
 * and not after its key in SettingValues (`maxClients`). Buckets store the keys.
 */
import { type OptionReader, type OptionTable, wrongOption } from "../options/options.ts";
import { choice, type SizeOption, size, text, truth, wholeNumber } from "../options/readers.ts";
import { type OptionNameOf, optionOf } from "./flag.ts";
import type { Setting } from "./setting.ts";
import { SettingError } from "./setting-error.ts";
import {
  optionFor,
  SETTINGS,
  type SettingName,
  type SettingValues,
  settingNames,
} from "./setting-table.ts";

/** The settings whose option has the key as a second name, because the manual shows both. */
const SECOND_NAMES = [
  "password",
  "maxMemoryBytes",
  "maxMemoryPolicy",
  "ceilingBytes",
  "rewriteMinBytes",
  "changesBufferBytes",
  "busyReplyMs",
  "scriptMemoryBytes",
  "maxLinkQueueBytes",
  "entropyStreamBytes",
  "groupElectionMs",
] as const satisfies readonly SettingName[];

type OptionOf<Name extends SettingName> = (typeof SETTINGS)[Name] extends {
  readonly flag: infer Flag extends string;
}
  ? OptionNameOf<Flag> | Extract<Name, (typeof SECOND_NAMES)[number]>
  : Name;

/** The values that the option of a setting accepts. */
type ValueOf<Name extends SettingName> = Name extends "strictDatabases"
  ? string | boolean
  : (typeof SETTINGS)[Name]["type"] extends "bytes"
    ? SizeOption
    : SettingValues[Name];

/** All settings, each under the name of its flag in camel case. */
export type SettingOptions = {
  readonly [Name in SettingName as OptionOf<Name>]?: ValueOf<Name> | undefined;
};

/** Maps every accepted option name to its setting. The preferred names come first. */
export const SETTING_OF: ReadonlyMap<string, SettingName> = new Map([
  ...settingNames.map((name) => [optionFor(name), name] as const),
  ...SECOND_NAMES.map((name) => [name, name] as const),
]);

/** Maps the keys that are not options to the options of their settings, for suggestions. */
export const KEY_NAMES: Readonly<Record<string, string>> = Object.fromEntries(
  settingNames.filter((name) => !SETTING_OF.has(name)).map((name) => [name, optionFor(name)]),
);

/** Returns the options that produce these settings. */
export function asOptions(settings: Partial<SettingValues>): SettingOptions {
  return Object.fromEntries(
    Object.entries(settings).map(([name, value]) => [optionFor(name as SettingName), value]),
  );
}

/** The validator for each accepted option name. */
export const SETTING_READERS: OptionTable = Object.fromEntries(
  [...SETTING_OF].map(([option, setting]) => [option, readerOf(setting)]),
);

/** Maps Redis parameter names to option names, for suggestions. */
export const REDIS_NAMES: Readonly<Record<string, string>> = Object.fromEntries(
  settingNames.flatMap((name) => {
    const { redisNames = [] }: Setting = SETTINGS[name];
    return redisNames.map((redisName) => [optionOf(redisName), optionFor(name)]);
  }),
);

/**
 * Extracts the settings from validated options. Throws SettingError if a setting is given under
 * both of its names.
 */
export function settingsAmong(options: Readonly<Record<string, unknown>>): Partial<SettingValues> {
  const settings: { [Name in SettingName]?: unknown } = {};
  const givenAs = new Map<SettingName, string>();
  for (const [option, value] of Object.entries(options)) {
    const setting = SETTING_OF.get(option);
    if (setting === undefined) continue;
    const other = givenAs.get(setting);
    if (other !== undefined) {
      throw new SettingError(option, `duplicates ${other}: set only one of them`);
    }
    givenAs.set(setting, option);
    settings[setting] = value;
  }
  return settings as Partial<SettingValues>;
}

function readerOf(name: SettingName): OptionReader<unknown> {
  if (name === "strictDatabases") return strictDatabases;
  const setting: Setting = SETTINGS[name];
  switch (setting.type) {
    case "text":
      return text;
    case "choice":
      return choice(setting.choices);
    case "integer":
      return wholeNumber(setting.min, setting.max);
    case "bytes":
      return size(setting.min, setting.max);
    case "boolean":
      return truth;
  }
}

/** Reads the `strict` option, for which true means all databases and false means none. */
function strictDatabases(value: unknown, at: string): string {
  if (typeof value === "boolean") return value ? "all" : "";
  if (typeof value === "string") return value;
  throw wrongOption(at, 'true, false or a list of databases such as "0,1"', value);
}
