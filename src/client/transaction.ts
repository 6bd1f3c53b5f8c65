/** Builds the commands of a transaction (MULTI … EXEC), and interprets their replies. */
import { RingletError } from "../base/errors.ts";
import { typeName } from "../base/type-name.ts";
import type { ErrorMode } from "./call-options.ts";
import { commandError } from "./command-error.ts";
import { badArgument } from "./not-sent.ts";
import type { CommandArgument } from "./pipelined-client.ts";
import type { Reply } from "./plain-reply.ts";
import { wayOf } from "./shared-commands.ts";

/** A list of commands, each of which is a name followed by arguments. */
export type Commands = readonly (readonly CommandArgument[])[];

/**
 * The commands of a transaction, or a function that returns them. The function is called once,
 * after the keys of the `watch` option are being watched.
 */
export type TransactionCommands = Commands | (() => Commands | Promise<Commands>);

/** Encloses commands in MULTI and EXEC. Throws RingletError BAD_ARGUMENT or CONNECTION_STATE. */
export function enclosed(commands: Commands): Commands {
  if (!Array.isArray(commands)) {
    throw badArgument(
      `a transaction must be an array of commands, as in [["INCR", "a"], ["INCR", "b"]], not ${typeName(commands)}`,
    );
  }
  for (const command of commands) wayOf(command);
  return [["MULTI"], ...commands, ["EXEC"]];
}

/**
 * Returns the results of a transaction, given the replies to enclosed(commands). Throws RingletError if the
 * transaction as a whole has failed.
 */
export function resultsOf(replies: readonly Reply[], commands: Commands): readonly Reply[] {
  const results = replies.at(-1);
  if (Array.isArray(results)) return results;
  if (results === null) throw commandError(conflict("a watched key has changed"), "EXEC");
  const opened = replies[0];
  const queued = replies.slice(1, -1);
  if (opened instanceof RingletError) {
    if (queued.every(isError)) throw commandError(opened, "MULTI");
    const message = `the node refused MULTI, so the commands may have run separately: ${opened.message}`;
    throw new RingletError("OUTCOME_UNKNOWN", message, { cause: opened });
  }
  // EXEC reports only that some command could not be queued, so return that command's own error.
  const index = queued.findIndex(isError);
  if (index === -1) throw commandError(results, "EXEC");
  const { code, message } = queued[index] as RingletError;
  const text = `${message} (command ${index + 1} of the transaction; none was run)`;
  throw commandError(new RingletError(code, text), commands[index]?.[0]);
}

/** Returns the results of a transaction that has run. With "throw", throws the first error. */
export function checkResults(
  results: unknown,
  mode: ErrorMode | undefined,
  commands: Commands,
): unknown {
  const index = mode === "throw" ? (results as Reply[]).findIndex(isError) : -1;
  if (index === -1) return results;
  const { code, message } = (results as RingletError[])[index]!;
  const text = `${message} (command ${index + 1} of the transaction; the other commands were run, and are not rolled back)`;
  throw commandError(new RingletError(code, text), commands[index]?.[0]);
}

/** Returns the error for a transaction that did not run because of its watched keys. */
export const conflict = (reason: string, options?: ErrorOptions): RingletError =>
  new RingletError("CONFLICT", `${reason}, so no command was run: retry the transaction`, options);

const isError = (reply: Reply): boolean => reply instanceof RingletError;
