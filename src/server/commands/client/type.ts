// The TYPE filter of CLIENT LIST and CLIENT KILL. A client is "pubsub" if it has subscriptions, and
// "normal" otherwise.

import { CommandError } from "../../../store/commands/command.ts";
import type { ClientHandle } from "../../clients.ts";

/** Returns a predicate for the client type `text`. Throws CommandError for an unknown type. */
export function isOfType(text: string): (handle: ClientHandle) => boolean {
  const type = text.toLowerCase();
  if (!TYPES.includes(type)) throw new CommandError(`ERR Unknown client type '${text}'`);
  return ({ session }) => type === (session.subscriber?.isActive ? "pubsub" : "normal");
}

const TYPES: readonly string[] = ["normal", "slave", "replica", "pubsub", "master"];
