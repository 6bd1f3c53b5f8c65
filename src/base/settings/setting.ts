/**
 * Describes a setting (type, default, range and names), and converts its values to and from
 * strings.
 */

import { nearestOf } from "../nearest.ts";
import { ownValue } from "../own-value.ts";

export const KIB = 1024;
export const MIB = 1024 * KIB;
/** The largest safe integer, used as the maximum of unbounded settings. */
export const MOST = Number.MAX_SAFE_INTEGER;

interface SettingMetadata {
  /** The description in the help text and the documentation. */
  readonly description: string;
  /**
   * The name of the flag, such as `maxmemory`. The environment variable is RINGLET_ followed by
   * this name in upper case. If omitted, the setting has neither.
   */
  readonly flag?: string;
  /** The key in the configuration file. Defaults to the flag name with underscores for hyphens. */
  readonly confKey?: string;
  /**
   * The names in CONFIG GET and CONFIG SET, with the canonical name first. Defaults to the flag
   * name.
   */
  readonly redisNames?: readonly string[];
  /** True if the setting can be changed while the node runs. */
  readonly atRunTime: boolean;
  /** True if CONFIG SET changes the setting on all members, because it describes the data. */
  readonly isClusterWide?: true;
}

/**
 * A size in bytes. The string form may have a unit: k, m, g (powers of 1000) or kb, mb, gb (powers
 * of 1024).
 */
export interface BytesSetting extends SettingMetadata {
  readonly type: "bytes";
  readonly default: number;
  readonly min: number;
  readonly max: number;
}

/** An integer, measured in `unit`. */
export interface IntegerSetting extends SettingMetadata {
  readonly type: "integer";
  readonly unit: "ms" | "s" | "";
  readonly default: number;
  readonly min: number;
  readonly max: number;
}

export interface TextSetting extends SettingMetadata {
  readonly type: "text";
  readonly default: string;
  /** True if the value must never be logged. */
  readonly secret: boolean;
  /** The form that the value must have, with its description for error messages. */
  readonly form?: { readonly pattern: RegExp; readonly wanted: string };
}

/** A boolean, written as "yes" or "no". */
export interface BooleanSetting extends SettingMetadata {
  readonly type: "boolean";
  readonly default: boolean;
}

export interface ChoiceSetting extends SettingMetadata {
  readonly type: "choice";
  readonly default: string;
  readonly choices: readonly string[];
}

export type Setting = BytesSetting | IntegerSetting | TextSetting | BooleanSetting | ChoiceSetting;

/** Returns the key of a setting in the configuration file, or undefined if it has none. */
export function confKeyOf({ confKey, flag }: Partial<Setting>): string | undefined {
  return confKey ?? flag?.replaceAll("-", "_");
}

/** Describes the values that a setting accepts, for use in an error message. */
export function wantedBy(setting: Setting, value: string): string {
  switch (setting.type) {
    case "bytes":
      return `a number of bytes from ${setting.min} to ${setting.max}, with an optional unit, as in 100mb`;
    case "integer":
      return `a whole number from ${setting.min} to ${setting.max}`;
    case "boolean":
      return "yes or no";
    case "choice":
      return `one of ${setting.choices.join(", ")}${nearestOf(value, setting.choices)}`;
    case "text":
      return setting.form?.wanted ?? "text";
  }
}

/** Formats a value as CONFIG GET returns it and parseSetting() reads it. */
export function formatSetting(value: string | number | boolean): string {
  if (typeof value === "boolean") return value ? "yes" : "no";
  return String(value);
}

/** Parses a size such as "100mb" or "100 MB". Returns undefined if the input is invalid. */
export function parseBytes(text: string): number | undefined {
  const match = /^(\d{1,16}) ?([a-z]*)$/i.exec(text.trim());
  if (match === null) return undefined;
  const unit = ownValue(BYTE_UNITS, match[2]!.toLowerCase());
  if (unit === undefined) return undefined;
  const bytes = Number(match[1]) * unit;
  return bytes <= MOST ? bytes : undefined;
}

const BYTE_UNITS: Readonly<Record<string, number>> = {
  "": 1,
  b: 1,
  k: 1000,
  kb: KIB,
  m: 1000 * 1000,
  mb: MIB,
  g: 1000 * 1000 * 1000,
  gb: 1024 * MIB,
};
