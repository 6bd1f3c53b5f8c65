// WATCH: makes the next EXEC fail if one of the keys is modified or deleted first.

import { ALL_KEYS, CommandError } from "../../store/command.ts";
import type { SessionCommand } from "../session-command.ts";

export const watch: SessionCommand = {
  name: "watch",
  arity: -2,
  syntax: "key [key ...]",
  flags: ["noscript", "loading", "stale", "fast", "allow_busy"],
  keys: ALL_KEYS,
  group: "transactions",
  since: "2.2.0",
  complexity: "O(1) for every key.",
  summary: "Watches keys, so that EXEC runs nothing if one of them has changed.",
  ofConnection: true,
  isRunInMulti: true,
  keyFlags: [["RO"]],
  redisServer: { way: "watch" },
  run({ host, session, args, reply }) {
    if (session.transaction !== undefined) {
      throw new CommandError("ERR WATCH inside MULTI is not allowed");
    }
    host.ring?.commands.runs.noteWatching(session.kernelConnection, session.watched);
    return host.keyspaces.of(session.database).watch(session, args, reply);
  },
};
