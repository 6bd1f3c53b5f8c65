/**
 * Validates the `counters` setting, which applies only to ring members that store data themselves.
 */
import { SettingError, type Settings } from "../base/settings/settings.ts";
import { counterNames } from "../store/counter-keys.ts";

/** Throws SettingError if the `counters` setting is malformed or would have no effect. */
export function requireUseOfCounters(
  settings: Settings,
  node: { readonly isMember: boolean; readonly isBehind: boolean },
): void {
  const names = settings.get("counters");
  if (names === "") return;
  counterNames(names);
  if (!node.isMember) {
    throw new SettingError(
      "counters",
      "a node that is alone loses no increment of any key: leave it out, or give --tokens too",
    );
  }
  if (node.isBehind) {
    throw new SettingError(
      "counters",
      "the server behind the node keeps the data, which has no such keys: leave it out, or set data_store: embedded",
    );
  }
}
