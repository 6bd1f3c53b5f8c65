// RINGLET SNAPSHOT SEND: sends a snapshot of this node's data to an entropy channel.

import { CommandError, syntaxError } from "../../../store/command.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET } from "./family.ts";

export const snapshot: SessionCommand = subcommand(
  RINGLET,
  {
    name: "snapshot",
    arity: -4,
    syntax: "SEND host:port [MARKS] [SALVAGE]",
    since: "1.0.0",
    complexity: "O(N) where N is the number of entries on the node.",
    flags: ["admin", "noscript", "loading", "stale"],
    summary: "Sends a snapshot of this node to an entropy channel, and returns the result.",
  },
  ({ host, args, inTransaction }) => {
    if (args.word(2) !== "send") throw syntaxError();
    const request = { withMarks: false, isSalvage: false };
    for (let at = 4; at < args.length; at++) {
      if (args.word(at) === "marks") request.withMarks = true;
      else if (args.word(at) === "salvage") request.isSalvage = true;
      else throw syntaxError();
    }
    if (inTransaction) {
      throw new CommandError("ERR RINGLET SNAPSHOT is not possible in a transaction");
    }
    if (host.entropy === undefined) {
      throw new CommandError(
        `ERR this node has no entropy channel: ${host.runtime.advice?.sendSnapshot ?? "start it with --entropy-listen and the key files"}`,
      );
    }
    return host.entropy.sendForClient(args.text(3), host.keyOwners?.isDivided, request);
  },
);
