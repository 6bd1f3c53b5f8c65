// The BF.* commands that servers log and replicate.

import type { RespValue } from "../../codec/resp-value.ts";
import { type Command, nameOf } from "../../native-snapshot/commands/read-commands.ts";
import { errorOf, itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import { keyword } from "./rewrite.ts";

/** Redis also logs the items that a full filter has refused. */
const FULL = "ERR non scaling filter is full";

/** Returns true if a command creates one of Valkey's filters, which it always logs with their seed. */
export function createsValkeyFilter(name: string, command: Command): boolean {
  if (name !== "bf.insert") return name === "bf.load";
  for (let at = 2; at < command.length && keyword(command, at) !== "items"; at++) {
    if (keyword(command, at) === "seed") return true;
  }
  return false;
}

/**
 * Returns the error in the reply to a logged command, unless the server got it too. BF.MADD and
 * BF.INSERT report errors for each item.
 */
export function replayErrorOf(command: Command, reply: RespValue): string | undefined {
  if (reply.type === "error") return reply.text === FULL ? undefined : reply.text;
  if (reply.type !== "array" || !nameOf(command).startsWith("bf.")) return errorOf(reply);
  return itemsOf(reply)
    .map(errorOf)
    .find((text) => text !== undefined && text !== FULL);
}
