/**
 * Rewords what an error says about its effects. The error of a command usually becomes the error of
 * the script that called it, and "nothing was changed" would be wrong about that script.
 */
import { LOG_VERSION } from "../base/log-version.ts";

/** The phrases that are reworded from log version 2 on, and from log version 6 on. */
const NO_EFFECT_SINCE_2 = /; nothing was (?:changed|done|run|written)/;
const NO_EFFECT =
  /(?:[;.]|, and) (?:nothing was (?:changed|copied|done|moved|removed|run|written)|(?:this command|this query|it) was not run)/i;

const ONLY_THIS_COMMAND = "; this command had no effect, but earlier writes of the script stay";
/** What the error of an aborted script says, unless the script is undone. */
export const STAYS = "what it had written stays";
export const UNDONE = "the script was undone, and nothing was changed";

/** Returns a command's error as a script receives it under the rules of a log version. */
export function errorInScript(text: string, logVersion: number): string {
  if (logVersion < LOG_VERSION.deterministicScripts) return text;
  const phrase = logVersion < LOG_VERSION.waitInScripts ? NO_EFFECT_SINCE_2 : NO_EFFECT;
  return text.replace(phrase, ONLY_THIS_COMMAND);
}

/** Converts the result of errorInScript() for a script whose writes have been undone. */
export const errorOfUndoneScript = (text: string): string =>
  text.includes(ONLY_THIS_COMMAND)
    ? text.replace(ONLY_THIS_COMMAND, `; ${UNDONE}`)
    : text.replace(/\.?$/, `; ${UNDONE}`);

/** Converts the error of an aborted script whose writes have been undone. */
export const errorOfUndoneAbort = (text: string): string =>
  text.replace(/what (?:it|the script) had written stays/, UNDONE);

/** Converts the result of errorInScript() for a refused script that could not be undone. */
export const errorOfKeptScript = (text: string): string =>
  text.includes(ONLY_THIS_COMMAND) ? text : text.replace(/\.?$/, ONLY_THIS_COMMAND);
