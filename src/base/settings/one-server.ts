/** Lists the settings that the members of a strict cluster should have in common. */
import { answerAsOf } from "./answer-as.ts";
import type { SettingName } from "./setting-table.ts";
import type { Settings } from "./settings.ts";

/** The settings that are cluster-wide only with `--one-server`. */
export const ONE_SERVER_SETTINGS: readonly string[] = [
  "maxMemoryBytes",
  "maxClients",
  "idleTimeoutSeconds",
  "tcpKeepalive",
  "slowlogMicroseconds",
  "slowlogEntries",
  "latencyMonitorMs",
] satisfies SettingName[];

/** Status warns if the members differ in these settings, because clients then notice a failover. */
export const COMPARED_SETTINGS = [
  "maxMemoryBytes",
  "maxMemoryPolicy",
  "maxBulkBytes",
  "idleTimeoutSeconds",
  "answerAs",
  "oneServer",
] as const satisfies SettingName[];

/** Returns the value of `--one-server`, which `--answer-as plain` implies. */
export const wantsOneServer = (settings: Settings): boolean =>
  settings.isExplicit("oneServer") ? settings.get("oneServer") : answerAsOf(settings) === "plain";

/** Returns true if a cluster member has `--one-server`, and the setting applies. */
export const isOneServer = (settings: Settings): boolean =>
  settings.get("strictDatabases") !== "" && wantsOneServer(settings);

/** Returns true for a compared setting that has another default in release 0.9.0, and is not set. */
export const isImplied = (settings: Settings, name: SettingName): boolean =>
  (name === "answerAs" || name === "oneServer") && !settings.isExplicit(name);

/** Returns true if a setting is cluster-wide on this member because of `--one-server`. */
export const isSharedByOneServer = (settings: Settings, name: string): boolean =>
  isOneServer(settings) && ONE_SERVER_SETTINGS.includes(name);
