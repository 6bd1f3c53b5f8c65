// RINGLET MEMBER: adds, removes and replaces members while the cluster is running.

import { CommandError } from "../../../store/command.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET, ringOf } from "./family.ts";

const LOSSES =
  "[LOSE-GROUP group [group ...]] [LOSE-COPY rack [rack ...]] [LOSE-WRITES member [member ...]]";

export const member: SessionCommand = subcommand(
  RINGLET,
  {
    name: "member",
    arity: -3,
    syntax: `<LEAVE member ${LOSSES} | REMOVE member ${LOSSES} | REPLACE member address ${LOSSES} | PLAN [ADD address [address ...]] [REMOVE member [member ...]] ${LOSSES} | PLAN HASH function | RECOVER [LOST name [name ...]] [BY host [host ...]] [CONFIRM plan] [ACCEPT-DATA-LOSS] | COMMIT | CANCEL | STATUS | WAIT>`,
    since: "1.0.0",
    flags: ["admin", "noscript", "loading", "stale"],
    summary:
      "Changes cluster membership. LEAVE removes a running member after it has handed over its data and votes. REMOVE removes a member that is permanently down. REPLACE substitutes a new member for either. PLAN previews several changes, and COMMIT starts them together. PLAN HASH slot previews the switch to placement by hash slot. RECOVER plans or carries out the recovery from a permanent loss of members. CANCEL cancels the current change, STATUS shows its progress, and WAIT blocks until it ends.",
  },
  (call) => {
    if (call.inTransaction) {
      throw new CommandError("ERR RINGLET MEMBER is not possible in a transaction");
    }
    return ringOf(call).manageMembers(call);
  },
);
