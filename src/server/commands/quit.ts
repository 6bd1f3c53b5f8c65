// QUIT: closes the connection after all earlier replies have been sent.

import { NO_KEYS } from "../../store/command.ts";
import type { SessionCommand } from "../session-command.ts";

export const quit: SessionCommand = {
  name: "quit",
  arity: -1,
  syntax: "",
  flags: ["noscript", "loading", "stale", "fast", "no_auth", "allow_busy"],
  keys: NO_KEYS,
  group: "connection",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Closes the connection.",
  ofConnection: true,
  isForAnyTicket: true,
  isRunInMulti: true,
  redisServer: { way: "local" },
  run({ session, reply }) {
    session.closing = true;
    // The socket may stay open for a while, but receives no more messages or invalidations.
    session.subscriber?.keepOnly(undefined);
    session.tracker?.stop();
    reply.ok();
  },
};
