// SELECT: changes the connection's database.

import { fromLatin1 } from "../../base/latin1.ts";
import { readInteger } from "../../commands/parse.ts";
import { SELECT, selectedBy } from "../../engine/connection-commands.ts";
import { ListedArguments } from "../../store/arguments.ts";
import { CommandError } from "../../store/command.ts";
import type { ClientState } from "../client-state.ts";
import type { CommandHost, SessionCommand } from "../session-command.ts";

export const select: SessionCommand = {
  ...SELECT,
  shards: "all",
  run({ host, session, args, reply }) {
    if (host.clustering.ports.hasOneDatabase(session) && readInteger(args, 1) !== 0n) {
      throw new CommandError("ERR SELECT is not allowed in cluster mode");
    }
    const refusal = host.strict?.databaseWait?.refusalOf(Number(readInteger(args, 1)));
    if (refusal !== undefined) {
      // Clients such as ioredis ignore the error, and would continue in their previous database.
      if (refusal.startsWith("TRYAGAIN")) session.closing = true;
      throw new CommandError(refusal);
    }
    selectDatabase(host, session, selectedBy(args, host.keyspaces.count));
    reply.ok();
  },
};

export function selectDatabase(host: CommandHost, session: ClientState, database: number): void {
  session.database = database;
  host.clustering.shares.exempt(session);
}

/** Returns true if the database exists, and the client may select it. */
export function maySelect(host: CommandHost, session: ClientState, database: number): boolean {
  if (database >= host.keyspaces.count) return false;
  if (database !== 0 && host.clustering.ports.hasOneDatabase(session)) return false;
  const row = host.table.get("select")!;
  if (session.disabled?.has(row) || !host.clustering.ports.answers(session, "select")) return false;
  const { permissions } = session;
  if (permissions === undefined) return true;
  const args = new ListedArguments(["select", String(database)].map(fromLatin1));
  return permissions.check(row, args, session.database) === undefined;
}
