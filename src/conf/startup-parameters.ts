// Explains why CONFIG SET cannot change a directive or flag that the node accepts when it starts.

import { ownValue } from "../base/own-value.ts";
import { LISTEN_FLAGS } from "../base/settings/listen-flags.ts";
import { FixedParameter, type SettableParameter } from "../server/config-parameters.ts";
import { AUTOPILOT_FLAGS, CLUSTER_FLAGS } from "./cluster-settings.ts";
import { isModuleTuning } from "./redis/modules.ts";
import { DIRECTIVE_NAMES } from "./redis/names.ts";
import { TUNING, UNSUPPORTED } from "./redis/unsupported.ts";

/** Looks up a lower-case name that CONFIG GET does not list. Undefined if the name is unknown. */
export function startupParameter(name: string): SettableParameter | undefined {
  const why = whyFixed(name);
  if (why === undefined) return undefined;
  return {
    subject: name,
    parse: (text) => {
      if (ownValue(UNSUPPORTED, name)?.harmless?.test(text)) return {};
      throw new FixedParameter(why);
    },
  };
}

function whyFixed(name: string): string | undefined {
  const unsupported = ownValue(UNSUPPORTED, name);
  // Error replies have one byte per character.
  if (unsupported) return `it is not supported: ${unsupported.advice.replace("…", "...")}`;
  if (TUNING.has(name) || isModuleTuning(name)) {
    return "it has no effect in Ringlet, which does not have the part of Redis that it tunes";
  }
  if (name === "user") return "use ACL SETUSER to change a user";
  const isFlag = [...LISTEN_FLAGS, ...CLUSTER_FLAGS, ...AUTOPILOT_FLAGS].some(
    (flag) => flag.name === name,
  );
  if (isFlag || DIRECTIVE_NAMES.has(name)) return "it can only be set when the node starts";
  return undefined;
}
