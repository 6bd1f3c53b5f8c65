// SELECT: changes the connection's database.

import { readInteger } from "../../commands/parse.ts";
import { SELECT, selectedBy } from "../../engine/connection-commands.ts";
import { CommandError } from "../../store/command.ts";
import type { SessionCommand } from "../session-command.ts";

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
    session.database = selectedBy(args, host.keyspaces.count);
    host.clustering.shares.exempt(session);
    reply.ok();
  },
};
