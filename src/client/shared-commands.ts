/** Decides whether a command can use the shared connection or needs a dedicated one. */
import { RingletError } from "../base/errors.ts";
import {
  BLOCKING_COMMANDS,
  CONNECTION_COMMANDS,
  MAYBE_BLOCKING_COMMANDS,
  NAMED_COMMANDS,
} from "../base/generated/commands.ts";
import { typeName } from "../base/type-name.ts";
import { decodeUtf8 } from "../base/utf8.ts";
import { badArgument } from "./not-sent.ts";
import type { CommandArgument } from "./pipelined-client.ts";

const OF_THE_CONNECTION: ReadonlySet<string> = new Set(CONNECTION_COMMANDS);
const OF_TRANSACTIONS = /^(multi|exec|discard|watch|unwatch)$/;
const BLOCKING: ReadonlySet<string> = new Set(BLOCKING_COMMANDS);
const MAYBE_BLOCKING: ReadonlySet<string> = new Set(MAYBE_BLOCKING_COMMANDS);
const ABOUT_WRITES: ReadonlySet<string> = new Set(
  NAMED_COMMANDS.flatMap(([name, way]) => (way === "wait" ? [name] : [])),
);
/** The names of all commands that cannot always use the shared connection. */
const SPECIAL: ReadonlySet<string> = new Set([
  ...CONNECTION_COMMANDS.flatMap((name) => [name, name.split(" ")[0]!]),
  ...BLOCKING,
  ...MAYBE_BLOCKING,
  ...ABOUT_WRITES,
]);

/**
 * The connection that a command uses.
 * - "shared": the connection that all callers share.
 * - "own": a dedicated connection, so that a blocking command does not delay other callers.
 * - "parted": the previously shared connection, for a blocking command such as WAIT that refers to
 *   earlier writes on that connection.
 */
export type Way = "shared" | "own" | "parted";

/**
 * Returns the connection that a command needs. Throws RingletError BAD_ARGUMENT if the command has
 * no name, or CONNECTION_STATE if it changes the state of the connection. The arguments are
 * validated later, during encoding.
 */
export function wayOf(command: readonly CommandArgument[]): Way {
  if (!Array.isArray(command)) {
    throw badArgument(
      `a command must be an array of arguments, as in ["GET", "key"], not ${typeName(command)}`,
    );
  }
  const given: unknown = command[0];
  if (typeof given !== "string" || given === "") {
    throw badArgument("the first element of a command must be its name, as a string");
  }
  const name = given.toLowerCase();
  if (!SPECIAL.has(name)) return "shared";
  if (
    OF_THE_CONNECTION.has(name) ||
    OF_THE_CONNECTION.has(`${name} ${lowerCaseArgument(command[1])}`)
  ) {
    const remedy = OF_TRANSACTIONS.test(name)
      ? "transaction() and its watch option"
      : "the options of execute()";
    throw new RingletError(
      "CONNECTION_STATE",
      `${given} depends on connection state, but this connection is shared; nothing was sent. Use ${remedy}, or a Redis client`,
    );
  }
  if (ABOUT_WRITES.has(name)) return "parted";
  return mayBlock(name, command) ? "own" : "shared";
}

/** Returns true if a command may block its connection. `name` is its name in lower case. */
export function mayBlock(name: string, command: readonly CommandArgument[]): boolean {
  if (!MAYBE_BLOCKING.has(name)) return BLOCKING.has(name) || ABOUT_WRITES.has(name);
  // The BLOCK option comes before STREAMS.
  const words = command.slice(1, MOST_BEFORE_STREAMS).map(lowerCaseArgument);
  const streams = words.indexOf("streams");
  const options = words.slice(0, streams === -1 ? words.length : streams);
  return options.includes("block");
}

/** The maximum number of words in XREADGROUP up to STREAMS. */
const MOST_BEFORE_STREAMS = 12;

/** Returns a string or binary argument in lower case, for comparison with keywords. */
export function lowerCaseArgument(word: unknown): string {
  if (typeof word === "string") return word.toLowerCase();
  const isBytes = ArrayBuffer.isView(word) || word instanceof ArrayBuffer;
  return isBytes ? decodeUtf8(word as Uint8Array).toLowerCase() : "";
}
