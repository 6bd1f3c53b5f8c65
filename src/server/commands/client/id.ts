// CLIENT ID: returns the connection's unique ID.

import { type SessionCommand, subcommand } from "../../session-command.ts";
import { CLIENT } from "./family.ts";

export const clientId: SessionCommand = subcommand(
  CLIENT,
  {
    name: "id",
    isForAnyTicket: true,
    arity: 2,
    since: "5.0.0",
    summary: "Returns the unique ID of this connection.",
  },
  ({ session, reply }) => {
    session.isIdInUse = true;
    reply.integer(session.facts.id);
  },
);
