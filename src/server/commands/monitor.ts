// MONITOR: streams the commands that the node receives, until the client disconnects or sends
// RESET.

import { NO_KEYS } from "../../store/command.ts";
import { OF_SERVERS } from "../../store/other-engines.ts";
import type { SessionCommand } from "../session-command.ts";

export const monitor: SessionCommand = {
  name: "monitor",
  scope: "monitor",
  arity: 1,
  shards: "first",
  flags: ["admin", "noscript", "loading", "stale"],
  keys: NO_KEYS,
  group: "server",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Streams the commands that the node receives.",
  ofConnection: true,
  redisServer: {
    way: "stream",
    notInRing: {
      because: `a backend sees only the commands as rewritten by the nodes. ${OF_SERVERS}`,
    },
  },
  run({ host, session, reply }) {
    reply.ok();
    host.monitors.join(session);
  },
};
