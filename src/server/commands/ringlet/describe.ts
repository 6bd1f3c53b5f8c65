// RINGLET DESCRIBE: returns the JSON of the /ring endpoint, so that `ringlet status` and `ringlet
// ring` need only the client port.

import { type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET, ringOf } from "./family.ts";

export const describe: SessionCommand = subcommand(
  { ...RINGLET, flags: [...RINGLET.flags, "allow_busy"] },
  {
    name: "describe",
    arity: 2,
    since: "1.0.0",
    summary: "Returns the cluster's members and their state as JSON, like the /ring endpoint.",
  },
  (call) => {
    ringOf(call);
    call.reply.bulk(new TextEncoder().encode(JSON.stringify(call.host.state.describeRing!())));
  },
);
