// The settings whose defaults differ in the image that replaces those of Redis and Valkey. A file, a
// flag or a variable overrides them.

import { MIB } from "../../base/settings/setting.ts";
import { SETTINGS, type SettingValues } from "../../base/settings/setting-table.ts";

/** The names under which the image installs its server. */
export type Program = "redis-server" | "valkey-server";

export const REDIS_VERSION = "8.4.0";

export function defaultsOf(program: Program): Partial<SettingValues> {
  return {
    protectedMode: false,
    redisVersion: REDIS_VERSION,
    // Redis's limits, so that no request or stored value fails because the image has changed.
    maxBulkBytes: 512 * MIB,
    maxRequestBytes: 1024 * MIB,
    outputLimitBytes: 0,
    // Redis does not limit the memory of scripts.
    scriptMemoryBytes: SETTINGS.scriptMemoryBytes.max,
    // Docker kills the server 10 s after SIGTERM, and the last save needs that time.
    drainTimeoutMs: 500,
    ...(program === "valkey-server" && { rdbTarget: "valkey" }),
  };
}
