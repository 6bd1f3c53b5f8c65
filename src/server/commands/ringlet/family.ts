// What the subcommands of RINGLET share.

import { type LaterReply, laterBytes } from "../../../engine/kernel-driver.ts";
import { CommandError } from "../../../store/commands/command.ts";
import type { RingKeyspace } from "../../ring-keyspace.ts";
import type { SessionCall } from "../../session-command.ts";

export const RINGLET = {
  group: "server",
  flags: ["noscript", "loading", "stale"],
} as const;

/** The ring that the node is a member of. Throws the error of a node that is alone. */
export function ringOf({ host }: SessionCall): RingKeyspace {
  if (host.ring !== undefined) return host.ring;
  throw new CommandError(
    "ERR there is no ring: this node is alone, and every read and write is its own",
  );
}

/** Where the code of groups comes late: runs a command about them again when it is there, and returns its reply. */
export function whenGroupsCome({ host, session, args }: SessionCall): LaterReply | undefined {
  const coming = host.groups?.coming;
  if (coming === undefined) return undefined;
  const command = args.copy();
  return laterBytes(coming.then(() => host.runWithin(session, command)));
}
