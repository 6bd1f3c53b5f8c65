/** Limits the timeout of blocking commands over HTTP, where a request must not last forever. */
import { BLOCKING_COMMANDS, MAYBE_BLOCKING_COMMANDS } from "../../base/generated/commands.ts";

/** The maximum timeout. Proxies and applications abandon longer requests. */
const MAX_SECONDS = 60;

/** Commands whose timeout is the first argument. For the others, it is the last argument. */
const TIME_FIRST = ["blmpop", "bzmpop"];

/**
 * Returns an error reply if a command could block for too long, and undefined otherwise. `words`
 * must be in lower case.
 */
export function whyTooLong(words: readonly string[]): string | undefined {
  const [name = ""] = words;
  const seconds = secondsOf(name, words);
  // Leave an invalid timeout for the command itself to report.
  if (seconds === undefined || Number.isNaN(seconds) || seconds < 0) return undefined;
  if (seconds !== 0 && seconds <= MAX_SECONDS) return undefined;
  return `ERR ${name.toUpperCase()} was not run: over HTTP, a blocking command needs a timeout of at most ${MAX_SECONDS} seconds, and 0 is not allowed; use such a timeout and retry, or send it over a WebSocket to /`;
}

function secondsOf(name: string, words: readonly string[]): number | undefined {
  if (MAYBE_BLOCKING_COMMANDS.includes(name)) {
    const streams = words.indexOf("streams");
    const block = words.indexOf("block");
    return block === -1 || (streams !== -1 && block > streams)
      ? undefined
      : Number(words[block + 1]) / 1000;
  }
  if (!BLOCKING_COMMANDS.includes(name)) return undefined;
  return Number(TIME_FIRST.includes(name) ? words[1] : words.at(-1));
}
