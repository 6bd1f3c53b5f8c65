// Rejects --require-hash-tags on nodes that do not check hash tags. An application would otherwise
// pass a test there, and then fail on a ring.

import { SettingError, type Settings } from "../base/settings/settings.ts";

/** Throws SettingError if the setting is on, and makes CONFIG SET reject it. */
export function rejectRequireHashTags(settings: Settings): void {
  const check = (isOn: boolean): void => {
    if (!isOn) return;
    throw new SettingError(
      "requireHashTags",
      `standalone nodes and proxy mode do not check hash tags. ${settings.advice?.checkHashTags ?? "To test an application, start a ring with `ringlet dev --strict no`, and run CONFIG SET require-hash-tags yes there"}`,
    );
  };
  check(settings.get("requireHashTags"));
  settings.onChange("requireHashTags", check);
}
