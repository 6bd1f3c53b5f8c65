/** Which commands callers can send over a connection that they share, and which need one to themselves. */
import { RingletError } from "../base/errors.ts";
import {
  BLOCKING_COMMANDS,
  CONNECTION_COMMANDS,
  MAYBE_BLOCKING_COMMANDS,
  NAMED_COMMANDS,
} from "../base/generated/commands.ts";
import { typeName } from "../base/type-name.ts";
import { badArgument } from "./not-sent.ts";
import type { CommandArgument } from "./pipelined-client.ts";

const OF_THE_CONNECTION: ReadonlySet<string> = new Set(CONNECTION_COMMANDS);
const BLOCKING: ReadonlySet<string> = new Set(BLOCKING_COMMANDS);
const MAYBE_BLOCKING: ReadonlySet<string> = new Set(MAYBE_BLOCKING_COMMANDS);
const ABOUT_WRITES: ReadonlySet<string> = new Set(
  NAMED_COMMANDS.flatMap(([name, way]) => (way === "wait" ? [name] : [])),
);

/**
 * Over which connection a command goes: "shared" by all callers; where it may wait for as long as it likes, so that nobody's must stand behind
 * it, "own", or "parted": the one that was shared until now, because it is about what was written over that.
 */
export type Way = "shared" | "own" | "parted";

/**
 * The way of a command. Throws RingletError BAD_ARGUMENT where it has no name, and CONNECTION_STATE where it is about the connection. What it is
 * made of is looked at when it is written.
 */
export function wayOf(command: readonly CommandArgument[]): Way {
  if (!Array.isArray(command)) {
    throw badArgument(
      `a command must be an array of words, as in ["GET", "key"], not ${typeName(command)}`,
    );
  }
  const [given, second] = command as readonly CommandArgument[];
  if (typeof given !== "string" || given === "") {
    throw badArgument("a command begins with its name, which is text");
  }
  const name = given.toLowerCase();
  if (OF_THE_CONNECTION.has(name) || OF_THE_CONNECTION.has(`${name} ${wordOf(second)}`)) {
    throw new RingletError(
      "CONNECTION_STATE",
      `${given} is about a connection, and many callers share this one; nothing was sent. Use the options of execute(), or a Redis client`,
    );
  }
  if (ABOUT_WRITES.has(name)) return "parted";
  if (!MAYBE_BLOCKING.has(name)) return BLOCKING.has(name) ? "own" : "shared";
  // BLOCK stands in front of STREAMS.
  const words = command.slice(1, MOST_BEFORE_STREAMS).map(wordOf);
  const streams = words.indexOf("streams");
  const options = words.slice(0, streams === -1 ? words.length : streams);
  return options.includes("block") ? "own" : "shared";
}

/** Words of XREADGROUP up to STREAMS, at most. */
const MOST_BEFORE_STREAMS = 12;

/** A word that may be a name or an option, in lower case, whatever holds it. */
function wordOf(word: CommandArgument | undefined): string {
  if (typeof word === "string") return word.toLowerCase();
  const isBytes = ArrayBuffer.isView(word) || word instanceof ArrayBuffer;
  return isBytes ? UTF8.decode(word).toLowerCase() : "";
}

const UTF8 = new TextDecoder();
