// PING: is the node there? The kernel answers it wherever it may; this is the same for the host.

import { NO_KEYS, wrongArity } from "../../store/commands/command.ts";
import type { SessionCommand } from "../session-command.ts";

export const ping: SessionCommand = {
  name: "ping",
  arity: -1,
  syntax: "[message]",
  flags: ["fast"],
  keys: NO_KEYS,
  group: "connection",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Returns PONG, or the argument.",
  kernel: { file: "get", most: 2 },
  isForAnyTicket: true,
  redisServer: { isLocalInRing: true },
  run({ session, args, reply }) {
    if (args.length > 2) throw wrongArity("ping");
    if (session.isListener) {
      reply.array(2);
      reply.bulk("pong");
      reply.bulk(args.length === 2 ? args.view(1) : "");
      return;
    }
    if (args.length === 2) reply.bulk(args.view(1));
    else reply.simple("PONG");
  },
};
