// MULTI: starts a transaction. Subsequent commands are queued until EXEC.

import { CommandError, NO_KEYS } from "../../store/command.ts";
import type { SessionCommand } from "../session-command.ts";

export const multi: SessionCommand = {
  name: "multi",
  arity: 1,
  flags: ["noscript", "loading", "stale", "fast", "allow_busy"],
  keys: NO_KEYS,
  group: "transactions",
  since: "1.2.0",
  complexity: "O(1)",
  summary: "Opens a transaction. Later commands are queued until EXEC.",
  ofConnection: true,
  isForAnyTicket: true,
  isRunInMulti: true,
  redisServer: { way: "multi" },
  run({ host, session, reply }) {
    if (session.transaction !== undefined) {
      throw new CommandError("ERR MULTI calls can not be nested");
    }
    session.transaction = host.newTransaction();
    session.setHostOnly("transaction", true);
    reply.ok();
  },
};
