// What SCRIPT and FUNCTION have in common.

import { notBusy } from "../../../scripts/not-busy.ts";
import type { Scripts } from "../../../scripts/scripts.ts";
import { CommandError } from "../../../store/commands/command.ts";
import { NO_FUNCTIONS, runnerOf } from "../../../store/commands/scripting/family.ts";
import type { SessionCall } from "../../session-command.ts";
import type { StrictDoor } from "../../strict-door.ts";

/** The scripts of a node, whose functions are meant. Throws where it has none, which is so in a ring. */
export function scriptsOf(call: Pick<SessionCall, "host">): Scripts {
  if (call.host.store.replicated) throw new CommandError(NO_FUNCTIONS);
  return knownScripts(call);
}

/** The scripts that a node has been sent. Throws where it cannot run any. */
export function knownScripts({ host }: Pick<SessionCall, "host">): Scripts {
  runnerOf(host);
  return host.scripts!;
}

/** Strict databases, where a client means their scripts; undefined: it means those of the node. */
export const strictFor = ({
  host: { strict, store },
  session,
}: Pick<SessionCall, "host" | "session">): StrictDoor | undefined =>
  strict?.covers(session.database) === true || store.replicated ? strict : undefined;

/** The strict databases, if KILL concerns their script and not one that the node runs itself. */
export function strictToKill({ host, inTransaction }: SessionCall): StrictDoor | undefined {
  if (host.strict === undefined || host.scripts?.busyText !== undefined) return undefined;
  if (inTransaction) throw notBusy();
  return host.strict;
}
