/** Warns about settings that have no effect in the mode in which a node runs. */
import { type NodeMode, noEffectWarning } from "../../base/settings/requirements.ts";
import { settingNames } from "../../base/settings/setting-table.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { NodeOptions } from "./node-options.ts";
import { warnVisibly } from "./visible-warning.ts";

/** Warns once per setting: now if the options set it, or else when it changes. */
export function warnOfIneffectiveSettings(given: NodeOptions, settings: Settings): void {
  // With --members, the supervisor or another member has some of the listeners.
  const isSupervised = settings.get("members") !== "";
  const mode: NodeMode = {
    isCommand: given.isCommand === true,
    isMember: given.cluster !== undefined,
    hasBackend: given.backend !== undefined,
    hasWeb: given.webListen !== undefined,
    hasStats: given.statsListen !== undefined || given.hasInstanceStats === true || isSupervised,
    hasGossipJson: given.gossipJsonListen !== undefined || isSupervised,
    hasRedisFiles: given.redisFiles !== undefined || isSupervised,
    hasEntropy: given.entropyListen !== undefined,
  };
  for (const name of settingNames) {
    let warning: string | undefined;
    const check = () => {
      if (warning !== undefined) return;
      warning = noEffectWarning(name, settings, mode);
      if (warning !== undefined) warnVisibly(given.log, "SETTING_NO_EFFECT", warning);
    };
    if (name in given.settings) check();
    settings.onChange(name, check);
  }
}
