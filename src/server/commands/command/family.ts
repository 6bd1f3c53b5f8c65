// The group, flags and lookups shared by the COMMAND subcommands.

import type { CommandRow } from "../../../engine/command-table.ts";
import { isHidden } from "../../own-connections.ts";
import type { SessionCall } from "../../session-command.ts";
import { isWithheld } from "../../withheld.ts";

export const COMMAND = { group: "server", flags: ["loading", "stale"] } as const;

/** Returns the commands that the client can run, by default without their subcommands. */
export function offeredRows(
  call: SessionCall,
  rows: Iterable<CommandRow> = call.host.table.rows(),
): CommandRow[] {
  return [...rows].filter((row) => isOffered(call, row));
}

/** Looks up a command or subcommand that the client can run. */
export function offeredRow(call: SessionCall, name: string): CommandRow | undefined {
  const row = call.host.table.get(name);
  return row !== undefined && isOffered(call, row) ? row : undefined;
}

function isOffered({ host, session }: SessionCall, { fullName, facts }: CommandRow): boolean {
  if (!host.clustering.ports.offers(session, fullName)) return false;
  // An import looks up the keys of its commands, and must then get the refusal that names the remedy.
  return !isWithheld(host, facts) || isHidden(host.clients.get(session.facts.id)?.role);
}
