// RINGLET FORWARD: lets a plain client use the whole cluster through a port for Cluster clients.

import { type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET } from "./family.ts";

export const forward: SessionCommand = subcommand(
  RINGLET,
  {
    name: "forward",
    isForAnyTicket: true,
    // Without this command, an export would silently get the keys of only one member.
    isForAnyUser: true,
    arity: 2,
    since: "1.0.0",
    summary: "Serves the whole cluster on this connection, without MOVED.",
    ofConnection: true,
  },
  ({ host, session, reply }) => {
    host.clustering.resetRouting(session, "forward");
    // With --members, applications have the shared port, and only the tools that copy keys send this.
    if (host.settings.get("members") !== "") session.isOrderedByKey = true;
    reply.ok();
  },
);
