// RINGLET INCOMPLETE: lets an export check that no incomplete replica has answered its reads.

import { type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET } from "./family.ts";

export const incomplete: SessionCommand = subcommand(
  RINGLET,
  {
    name: "incomplete",
    isForAnyTicket: true,
    isForAnyUser: true,
    arity: 2,
    syntax: "",
    since: "1.0.0",
    summary:
      "Returns the milliseconds since all reachable replicas of some keys last lacked writes that they could not store, or null if they never did.",
  },
  ({ host, reply }) => {
    const ms = host.ring?.ring.incomplete?.msSinceReliedOn();
    if (ms === undefined) reply.null();
    else reply.integer(Math.floor(ms));
  },
);
