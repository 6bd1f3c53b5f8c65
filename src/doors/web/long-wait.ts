/** How long a command waits that comes over HTTP, where a request must not last for ever. */
import { BLOCKING_COMMANDS, MAYBE_BLOCKING_COMMANDS } from "../../base/generated/commands.ts";

/** The longest that one may: proxies and programs give up on longer requests. */
const MAX_SECONDS = 60;

/** Those whose first argument is the time; of all others it is the last one. */
const TIME_FIRST = ["blmpop", "bzmpop"];

/** Why a command waits for too long, as an error of a command; undefined: it does not. `words`: in lower case. */
export function whyTooLong(words: readonly string[]): string | undefined {
  const [name = ""] = words;
  const seconds = secondsOf(name, words);
  // The node says what is wrong with a time that is none.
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
