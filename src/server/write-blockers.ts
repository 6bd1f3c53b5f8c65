// Finds the script or the pause that blocks a node's writes, and logs when a script does so.

import { scriptRemedy, type WriteBlockers } from "../base/bottlenecks.ts";
import type { Logger } from "../base/logger.ts";

type Script = WriteBlockers["script"];

export interface BlockerSource {
  readonly state: { readonly busyText: string | undefined };
  readonly strict?: { readonly group: { readonly busy?: Error | undefined } } | undefined;
}

/** Returns what has run for longer than busy-reply-threshold, in any database. */
export function busyScriptOf({ state, strict }: BlockerSource): Script {
  return scriptIn(state.busyText ?? strict?.group.busy?.message);
}

/** Reads the kind of script from a BUSY error. */
export function scriptIn(busyText: string | undefined): Script {
  if (busyText === undefined) return undefined;
  return busyText.includes("FUNCTION KILL") ? "function" : "script";
}

/** Logs that `script` has exceeded the threshold, or without one, that it has ended. */
export function logBusyScript(log: Logger, script: Script): void {
  if (script === undefined) log.info("The long script has ended.");
  else {
    log.warn(
      `A ${script} is running for longer than busy-reply-threshold, so other commands get BUSY. ${scriptRemedy(script)}`,
    );
  }
}
