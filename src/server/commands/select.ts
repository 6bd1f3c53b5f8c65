// SELECT: changes the connection's database (0 to 15).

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
    session.database = selectedBy(args);
    host.clustering.shares.exempt(session);
    reply.ok();
  },
};
