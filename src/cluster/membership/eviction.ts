/** Keeps a ring whose sole replicas evict keys from getting further replicas. */
import type { SettingValues } from "../../base/settings/setting-table.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { strictDatabasesIn } from "../../store/strict-setting.ts";

/** Returns true if several replicas would evict different keys, and then repair each other. */
export function mayDiverge(settings: Settings, policy: SettingValues["maxMemoryPolicy"]): boolean {
  if (policy === "noeviction" || settings.get("cache")) return false;
  // Eviction is safe in strict databases, because all members delete the same keys.
  return strictDatabasesIn(settings.get("strictDatabases")).size !== DATABASES;
}

/** Returns the reason why the ring cannot have more than one rack, or undefined if it can. */
export function refusalOfRacks(settings: Settings): string | undefined {
  const policy = settings.get("maxMemoryPolicy");
  if (!mayDiverge(settings, policy)) return undefined;
  return `a further rack adds replicas, and the eviction policy ${policy} would make them diverge: ${settings.advice?.allowEviction ?? "restart all members with --cache yes if the ring is a cache"}, or use noeviction`;
}
