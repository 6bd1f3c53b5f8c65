// CLIENT UNBLOCK: releases a client from a blocking command.

import { readInteger } from "../../../commands/parse.ts";
import { CommandError } from "../../../store/command.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { CLIENT_ADMIN } from "./family.ts";

export const unblock: SessionCommand = subcommand(
  CLIENT_ADMIN,
  {
    name: "unblock",
    scope: "sum",
    arity: -3,
    shards: "first",
    syntax: "client-id [TIMEOUT | ERROR]",
    since: "5.0.0",
    summary:
      "Releases a client from a blocking command, either as if it had timed out or with an error.",
  },
  ({ host, args, reply }) => {
    const reason = args.length > 3 ? args.word(3) : "timeout";
    if (args.length > 4 || (reason !== "timeout" && reason !== "error")) {
      throw new CommandError("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    }
    const id = Number(readInteger(args, 2));
    reply.integer(host.clients.release(id, reason) ? 1 : 0);
  },
);
