// CLIENT PAUSE and UNPAUSE: suspend and resume the commands of all clients.

import { readInteger } from "../../../commands/parse.ts";
import { CommandError } from "../../../store/command.ts";
import type { PauseMode } from "../../pause.ts";
import { type SessionCall, type SessionCommand, subcommand } from "../../session-command.ts";
import { CLIENT_ADMIN } from "./family.ts";

export const pause: SessionCommand = subcommand(
  CLIENT_ADMIN,
  {
    name: "pause",
    scope: "all",
    arity: -3,
    syntax: "timeout:integer [WRITE | ALL]",
    since: "3.0.0",
    summary:
      "Delays all commands, or only writes, of all clients for the given number of milliseconds.",
  },
  (call) => {
    const { host, args, reply } = call;
    const mode = args.length > 3 ? readMode(call) : "all";
    const durationMs = readInteger(
      args,
      2,
      () => new CommandError("ERR timeout is not an integer or out of range"),
    );
    if (durationMs < 0n) throw new CommandError("ERR timeout is negative");
    host.pause.begin(Number(durationMs), mode, host.log);
    // A long write, such as ZUNIONSTORE, stores its result only in its last time slice.
    const { writes } = host.slicer;
    if (writes.size > 0 && !call.inTransaction)
      return Promise.allSettled(writes).then(() => (late) => late.ok());
    reply.ok();
    return undefined;
  },
);

export const unpause: SessionCommand = subcommand(
  CLIENT_ADMIN,
  {
    name: "unpause",
    scope: "all",
    arity: 2,
    since: "6.2.0",
    summary: "Resumes clients that CLIENT PAUSE suspended.",
  },
  ({ host, reply }) => {
    host.pause.end();
    reply.ok();
  },
);

function readMode({ args }: SessionCall): PauseMode {
  const word = args.word(3);
  if (args.length > 4 || (word !== "all" && word !== "write")) {
    throw new CommandError("ERR CLIENT PAUSE mode must be WRITE or ALL");
  }
  return word;
}
