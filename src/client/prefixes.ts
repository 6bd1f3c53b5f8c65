/** Validates the option `prefixes` of offline pages and replicas. */
import { SettingError } from "../base/settings/setting-error.ts";
import { MAX_PAGE_PREFIXES } from "../store/changes/sync-protocol.ts";

/** Returns the prefixes that no other prefix covers, sorted. Throws RingletError BAD_SETTING. */
export function checkPrefixes(prefixes: readonly string[] = []): string[] {
  if (prefixes.length === 0) {
    throw new SettingError("prefixes", 'at least one key prefix is required, as in ["todo:"]');
  }
  if (prefixes.length > MAX_PAGE_PREFIXES) {
    throw new SettingError("prefixes", `expected at most ${MAX_PAGE_PREFIXES} prefixes`);
  }
  const pattern = prefixes.find((prefix) => prefix.endsWith("*"));
  if (pattern !== undefined) {
    const advice = `use ${JSON.stringify(pattern.replace(/\*+$/, ""))}`;
    throw new SettingError("prefixes", `a prefix is not a pattern, so omit the *: ${advice}`);
  }
  const distinct = [...new Set(prefixes)].sort();
  return distinct.filter((a) => !distinct.some((b) => a !== b && a.startsWith(b)));
}
