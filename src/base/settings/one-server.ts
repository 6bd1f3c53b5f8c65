/** Lists the settings that the members of a strict cluster should have in common. */
import type { SettingName } from "./setting-table.ts";
import type { Settings } from "./settings.ts";

/** The settings that are cluster-wide only with `--one-server`. */
const SHARED: readonly string[] = [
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

/** Returns true if a cluster member has `--one-server`, and the setting applies. */
export const isOneServer = (settings: Settings): boolean =>
  settings.get("oneServer") && settings.get("strictDatabases") !== "";

/** Returns true if a setting is cluster-wide on this member because of `--one-server`. */
export const isSharedByOneServer = (settings: Settings, name: string): boolean =>
  isOneServer(settings) && SHARED.includes(name);
