/**
 * Detects commands that cannot work over HTTP, because they have no reply, have several replies, or
 * set state that ends with the request.
 */
import {
  BLOCKING_COMMANDS,
  ENDLESS_COMMANDS,
  MAYBE_BLOCKING_COMMANDS,
  TRANSACTION_COMMANDS,
} from "../../base/generated/commands.ts";
import { latin1 } from "../../base/latin1.ts";
import type { CommandArgument } from "../../client/pipelined-client.ts";
import { isSubscription } from "./event-stream.ts";
import type { JsonCommand } from "./json-command.ts";
import { whyTooLong } from "./long-wait.ts";

/**
 * How a command was sent: as the only command of its request, in a pipeline, or in a transaction.
 */
export type BatchKind = "alone" | "pipeline" | "transaction";

/** Returns an error reply if a command cannot run over HTTP, and undefined otherwise. */
export function whyUnanswerable(command: JsonCommand, batchKind: BatchKind): string | undefined {
  const name = commandName(command);
  const shown = name.toUpperCase();
  if (isSubscription([name])) {
    return `ERR ${shown} was not run: it has more than one reply; request /${name}/…, which returns a stream of events, or send it over a WebSocket to /`;
  }
  if (ENDLESS_COMMANDS.includes(name)) {
    return `ERR ${shown} was not run: it has more than one reply, and an HTTP request has only one response; send it over a WebSocket to /`;
  }
  if (name === "client" && lowerCaseArgument(command[1]) === "reply") {
    return "ERR CLIENT REPLY was not run: an HTTP request always gets a response";
  }
  if (batchKind === "transaction" && TRANSACTION_COMMANDS.includes(name)) {
    return `ERR nothing was run: /multi-exec begins and ends the transaction by itself; leave ${shown} out`;
  }
  if (batchKind === "alone" && (name === "multi" || name === "watch")) {
    return `ERR ${shown} was not run: it would end with this request; send the whole transaction to /multi-exec`;
  }
  if (batchKind === "alone" && name === "select" && Number(lowerCaseArgument(command[1])) !== 0) {
    return "ERR SELECT was not run: it would end with this request; send it to /pipeline, before the commands that it applies to";
  }
  if (batchKind === "transaction" || !mayBlock(command)) return undefined;
  return whyTooLong(command.map(lowerCaseArgument));
}

export const commandName = (command: JsonCommand): string => lowerCaseArgument(command[0]);

/** Returns true for a blocking command, whatever its options are. */
export const mayBlock = (command: JsonCommand): boolean => BLOCKING.has(commandName(command));

const BLOCKING: ReadonlySet<string> = /* @__PURE__ */ new Set(
  /* @__PURE__ */ BLOCKING_COMMANDS.concat(MAYBE_BLOCKING_COMMANDS, "wait", "waitaof"),
);

/** Returns an argument in lower case, for comparison with keywords. */
export function lowerCaseArgument(argument: CommandArgument = ""): string {
  return (argument instanceof Uint8Array ? latin1(argument) : String(argument)).toLowerCase();
}
