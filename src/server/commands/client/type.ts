// The types of clients that CLIENT LIST and KILL know. Every client here is normal, unless it has subscribed to something.

import { CommandError } from "../../../store/commands/command.ts";
import type { ClientHandle } from "../../clients.ts";

/** Which clients are of the type that `text` names. Throws for what is no type. */
export function isOfType(text: string): (handle: ClientHandle) => boolean {
  const type = text.toLowerCase();
  if (!TYPES.includes(type)) throw new CommandError(`ERR Unknown client type '${text}'`);
  return ({ session }) => type === (session.subscriber?.isActive ? "pubsub" : "normal");
}

const TYPES: readonly string[] = ["normal", "slave", "replica", "pubsub", "master"];
