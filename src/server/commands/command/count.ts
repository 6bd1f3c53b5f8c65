// COMMAND COUNT: returns the number of commands.

import { type SessionCommand, subcommand } from "../../session-command.ts";
import { COMMAND } from "./family.ts";

export const count: SessionCommand = subcommand(
  COMMAND,
  {
    name: "count",
    isForAnyTicket: true,
    arity: 2,
    since: "2.8.13",
    summary: "Returns how many commands there are.",
  },
  ({ host, reply }) => {
    reply.integer(host.table.size);
  },
);
