/**
 * Makes a change of the configuration take effect once for a cluster, although every member starts
 * with it. For each user and setting, the cluster stores a history of the configured values that
 * it has applied, oldest first. The values are opaque texts.
 */

import { formatSetting, type Setting } from "../base/settings/setting.ts";
import { SETTINGS, type SettingName, type SettingValues } from "../base/settings/setting-table.ts";

export interface ConfiguredChange {
  /** The value with which this node last started. */
  readonly from: string;
  readonly to: string;
}

/** Stands for a user or setting that the configuration does not mention. */
export const ABSENT = "";

const MAX_HISTORY_VALUES = 16;

/**
 * Returns true if another member has already made the change. A return to an earlier value is a
 * new change, so only the values after the latest `from` count.
 */
export function wasApplied(history: readonly string[], { from, to }: ConfiguredChange): boolean {
  const at = history.lastIndexOf(from);
  return at === -1 ? history.at(-1) === to : history.includes(to, at + 1);
}

export function withChange(history: readonly string[], { from, to }: ConfiguredChange): string[] {
  const before = history.includes(from) ? history : [...history, from];
  return [...before, to].slice(-MAX_HISTORY_VALUES);
}

/**
 * Returns true if a process was configured no later than the one that wrote a home's record. A
 * standby of an earlier deployment must not undo the newer one when it takes over. A record from
 * the future shows a wrong clock, and is not trusted. Times are in ms since the epoch.
 */
export const isOutdated = (
  configuredAt: number | undefined,
  recordedAt: number | undefined,
  now: number,
): boolean =>
  configuredAt !== undefined &&
  recordedAt !== undefined &&
  configuredAt <= recordedAt &&
  recordedAt <= now;

type Value = SettingValues[SettingName];

/** Describes the settings whose stored values win, as a clause that continues "The node …". */
export function settingsContradiction(
  owner: "cluster" | "home",
  values: readonly (readonly [name: SettingName, stored: Value, configured: Value | undefined])[],
): string | undefined {
  const text = (value: Value) => formatSetting(value) || '""';
  const clauses = values.flatMap(([name, stored, configured = stored]) => {
    const { flag = name }: Setting = SETTINGS[name];
    if (stored === configured) return [];
    return `${flag} ${text(stored)} instead of its configured ${text(configured)}`;
  });
  if (clauses.length === 0) return undefined;
  return `uses the ${owner}'s ${clauses.join(", ")} (run CONFIG SET to change the ${owner}'s value, or correct the configuration)`;
}
