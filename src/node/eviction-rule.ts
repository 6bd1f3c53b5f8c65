/** Allows ring members to evict keys only if the operator has declared the ring a cache. */
import type { SettingValues } from "../base/settings/setting-table.ts";
import { SettingError, type Settings } from "../base/settings/settings.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { strictDatabasesIn } from "../store/strict-setting.ts";

/**
 * Rejects evicting values of `maxMemoryPolicy`, at startup and on later changes, unless the `cache`
 * setting is on. Each replica would evict different keys, so replicas would diverge. Throws
 * SettingError.
 */
export function holdEvictionRule(settings: Settings): void {
  const check = (policy: SettingValues["maxMemoryPolicy"]): void => {
    if (policy === "noeviction" || settings.get("cache")) return;
    // Eviction is safe in strict databases, because all members delete the same keys.
    if (strictDatabasesIn(settings.get("strictDatabases")).size === DATABASES) return;
    throw new SettingError(
      "maxMemoryPolicy",
      `${policy} makes the replicas of a ring diverge: start all members with --cache yes if the ring is a cache, or use noeviction`,
    );
  };
  check(settings.get("maxMemoryPolicy"));
  settings.onChange("maxMemoryPolicy", check);
}
