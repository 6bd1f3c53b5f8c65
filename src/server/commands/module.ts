// MODULE: reports that no modules are loaded. Ringlet does not support Redis modules.

import { OF_SERVERS } from "../../store/commands/other-engines.ts";
import { container, type SessionCommand, subcommand } from "../session-command.ts";

const FAMILY = { group: "server", flags: ["admin", "noscript"] } as const;

export const module: SessionCommand = container(
  {
    name: "module",
    redisServer: { notInRing: { because: `each backend loads its own modules. ${OF_SERVERS}` } },
    group: "server",
    since: "4.0.0",
    summary: "Reports that no modules are loaded. Redis modules are not supported.",
  },
  [
    subcommand(
      FAMILY,
      { name: "list", arity: 2, since: "4.0.0", summary: "Returns an empty list." },
      ({ reply }) => {
        reply.array(0);
      },
    ),
  ],
);
