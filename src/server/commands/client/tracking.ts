// CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO. Client-side caching is not supported, so
// tracking cannot be turned on.

import { CommandError, syntaxError } from "../../../store/commands/command.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { CLIENT } from "./family.ts";

const SINCE = "6.0.0";
const NOT_TRACKED = {
  because:
    "reads go to many backends, and none of them knows what this connection has read. Let cached values expire, or have writers PUBLISH their changes",
} as const;

export const tracking: SessionCommand = subcommand(
  CLIENT,
  {
    name: "tracking",
    redisServer: { way: "stream", notInRing: NOT_TRACKED },
    isForAnyTicket: true,
    arity: -3,
    syntax:
      "<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]",
    since: SINCE,
    summary: "Accepts only OFF, because client-side caching is not supported.",
  },
  ({ args, reply }) => {
    const word = args.word(2);
    if (word === "on") {
      throw new CommandError(
        "ERR CLIENT TRACKING is not supported by ringlet; turn client-side caching off",
      );
    }
    if (word !== "off") throw syntaxError();
    reply.ok();
  },
);

export const caching: SessionCommand = subcommand(
  CLIENT,
  {
    name: "caching",
    redisServer: { way: "stream", notInRing: NOT_TRACKED },
    isForAnyTicket: true,
    arity: 3,
    syntax: "<YES | NO>",
    since: SINCE,
    summary: "Returns an error, because client-side caching is not supported.",
  },
  () => {
    throw new CommandError("ERR CLIENT CACHING is not supported by ringlet");
  },
);

export const getredir: SessionCommand = subcommand(
  CLIENT,
  {
    name: "getredir",
    isForAnyTicket: true,
    arity: 2,
    since: SINCE,
    summary: "Returns -1, because tracking is always off.",
  },
  ({ reply }) => {
    reply.integer(-1);
  },
);

export const trackinginfo: SessionCommand = subcommand(
  CLIENT,
  {
    name: "trackinginfo",
    isForAnyTicket: true,
    arity: 2,
    since: "6.2.0",
    summary: "Reports that tracking is off.",
  },
  ({ reply }) => {
    reply.map(3);
    reply.bulk("flags");
    reply.set(1);
    reply.bulk("off");
    reply.bulk("redirect");
    reply.integer(-1);
    reply.bulk("prefixes");
    reply.array(0);
  },
);
