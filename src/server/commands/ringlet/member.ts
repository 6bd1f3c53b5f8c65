// RINGLET MEMBER: adds, removes and replaces members while the cluster is running.

import { CommandError } from "../../../store/commands/command.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET, ringOf } from "./family.ts";

const LOSSES =
  "[LOSE-GROUP group [group ...]] [LOSE-COPY rack [rack ...]] [LOSE-WRITES member [member ...]]";

export const member: SessionCommand = subcommand(
  RINGLET,
  {
    name: "member",
    arity: -3,
    syntax: `<LEAVE member ${LOSSES} | REMOVE member ${LOSSES} | REPLACE member address ${LOSSES} | PLAN [ADD address [address ...]] [REMOVE member [member ...]] ${LOSSES} | COMMIT | CANCEL | STATUS>`,
    since: "1.0.0",
    flags: ["admin", "noscript", "loading", "stale"],
    summary:
      "LEAVE has a member hand over its data and its votes, and go. REMOVE takes out one that is down for good. REPLACE has a new one take over from either. PLAN says what several changes would move, and COMMIT begins them as one. CANCEL calls the present change off, and STATUS tells of it.",
  },
  (call) => {
    if (call.inTransaction) {
      throw new CommandError("ERR RINGLET MEMBER is not possible in a transaction");
    }
    return ringOf(call).manageMembers(call);
  },
);
