// CLIENT REPLY: controls whether the client receives replies.

import { syntaxError } from "../../../store/command.ts";
import type { ClientState } from "../../client-state.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { CLIENT } from "./family.ts";

export const reply: SessionCommand = subcommand(
  CLIENT,
  {
    name: "reply",
    redisServer: { way: "stream" },
    isForAnyTicket: true,
    arity: 3,
    syntax: "<ON | OFF | SKIP>",
    since: "3.2.0",
    summary: "Turns replies on or off for this connection, or skips the next reply.",
  },
  ({ session, args, reply: writer }) => {
    switch (args.word(2)) {
      case "on":
        setReplies(session, "on");
        writer.ok();
        return;
      case "off":
        if (session.replies !== "off") setReplies(session, "off");
        return;
      case "skip":
        if (session.replies !== "off") setReplies(session, "skip-next");
        return;
      default:
        throw syntaxError();
    }
  },
);

/**
 * Sets the reply mode. In any mode but "on", the kernel hands all commands to the host, until the
 * connection discards the replies of the fast paths itself.
 */
export function setReplies(
  session: Pick<ClientState, "replies" | "setHostOnly">,
  replies: ClientState["replies"],
): void {
  session.replies = replies;
  session.setHostOnly("replies", replies !== "on");
}
