// DEBUG SLEEP: blocks only the calling client. Redis stops the whole server instead, but here that
// would also stop the node's timers and peer links.

import { CommandError } from "../../../store/commands/command.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { waitFor } from "../../waiting.ts";
import { DEBUG } from "./family.ts";

export const sleep: SessionCommand = subcommand(
  DEBUG,
  {
    name: "sleep",
    arity: 3,
    since: "1.0.0",
    summary: "Blocks only this client for the given number of seconds, which may be fractional.",
  },
  (call) => {
    const seconds = Number.parseFloat(call.args.text(2));
    if (!(seconds >= 0)) throw new CommandError("ERR value is not a valid float");
    if (call.inTransaction) {
      throw new CommandError("ERR DEBUG SLEEP is not possible in a transaction");
    }
    const milliseconds = Math.ceil(seconds * 1000);
    if (milliseconds > 0) return waitFor(call, milliseconds, (reply) => reply.ok());
    call.reply.ok();
  },
);
