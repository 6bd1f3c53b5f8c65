/** Determines the fsync policy of a database, whose default depends on whether it is strict. */
import type { SettingValues } from "../base/settings/setting-table.ts";
import type { Settings } from "../base/settings/settings.ts";
import { isStrictIn, strictDatabasesIn } from "./strict-setting.ts";

type Policy = SettingValues["fsync"];

/** Locks and counters depend on the log of the strict databases, so its default is "always". */
export const strictFsync = (settings: Settings): Policy =>
  settings.isExplicit("fsync") ? settings.get("fsync") : "always";

/** Returns the policy in force for a database. */
export function fsyncOf(settings: Settings, database: number): Policy {
  return isStrictIn(persistedStrict(settings), database)
    ? strictFsync(settings)
    : settings.get("fsync");
}

/** Returns true if the strict databases have another policy than the other databases. */
export const hasTwoPolicies = (settings: Settings): boolean =>
  persistedStrict(settings).size > 0 && strictFsync(settings) !== settings.get("fsync");

const persistedStrict = (settings: Settings): ReadonlySet<number> =>
  strictDatabasesIn(settings.get("dataFolder") === "" ? "" : settings.get("strictDatabases"));
