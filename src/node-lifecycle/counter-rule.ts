/**
 * Validates the `counters` setting, which applies only to ring members that store data themselves.
 */
import { SettingError, type Settings } from "../base/settings/settings.ts";
import { counterNames } from "../store/counter-keys.ts";

/** Throws SettingError if the `counters` setting is malformed or would have no effect. */
export function requireUseOfCounters(
  settings: Settings,
  node: { readonly isMember: boolean; readonly hasBackend: boolean },
): void {
  const names = settings.get("counters");
  if (names === "") return;
  counterNames(names);
  if (!node.isMember) {
    throw new SettingError(
      "counters",
      `a standalone node never loses increments, so this setting has no effect: remove it, or ${settings.advice?.useRing ?? "set --tokens to run a ring member"}`,
    );
  }
  if (node.hasBackend) {
    throw new SettingError(
      "counters",
      "counters are not supported in proxy mode: remove this setting, or set data_store: embedded",
    );
  }
}
