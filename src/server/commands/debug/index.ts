// DEBUG: subcommands for testing clients and the node. None of them can crash or stop the node.

import { CommandError, NO_KEYS } from "../../../store/command.ts";
import { OF_SERVERS } from "../../../store/other-engines.ts";
import { helpOf, type SessionCommand } from "../../session-command.ts";
import { error } from "./error.ts";
import { object } from "./object.ts";
import { populate } from "./populate.ts";
import { protocol } from "./protocol.ts";
import { setActiveExpire } from "./set-active-expire.ts";
import { sleep } from "./sleep.ts";

const SUBCOMMANDS = [error, object, populate, protocol, setActiveExpire, sleep];
const BY_NAME: ReadonlyMap<string, SessionCommand> = new Map(
  [...SUBCOMMANDS, helpOf("debug", "server", SUBCOMMANDS)].map((sub) => [sub.name, sub]),
);

export const debug: SessionCommand = {
  name: "debug",
  scope: ([, name]) => (name === "set-active-expire" ? "all" : "any"),
  arity: -2,
  shards: ([, name]) => {
    if (name === "populate") return "refused";
    return name === "set-active-expire" ? "all" : "first";
  },
  syntax: "subcommand [arg [arg ...]]",
  flags: ["admin", "noscript", "loading", "stale"],
  keys: NO_KEYS,
  group: "server",
  since: "1.0.0",
  complexity: "Depends on subcommand.",
  summary: "Provides subcommands for testing clients and the node.",
  redisServer: {
    way: "refused",
    notInRing: { because: `it could make a backend unavailable to the ring. ${OF_SERVERS}` },
  },
  run(call) {
    const { args } = call;
    const sub = BY_NAME.get(args.word(1));
    const fits =
      sub !== undefined && (sub.arity < 0 ? args.length >= -sub.arity : args.length === sub.arity);
    if (fits) return sub.run(call);
    throw new CommandError(
      `ERR unknown subcommand or wrong number of arguments for '${args.text(1)}'. Try DEBUG HELP.`,
    );
  },
};
