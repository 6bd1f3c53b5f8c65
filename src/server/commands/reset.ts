// RESET: restores the initial state of a connection, except for the values set by CLIENT SETINFO.

import { NO_KEYS } from "../../store/command.ts";
import { DEFAULT_USER } from "../client-state.ts";
import { defaultLevels } from "../default-levels.ts";
import type { SessionCommand } from "../session-command.ts";
import { setReplies } from "./client/reply.ts";
import { setLevels } from "./ringlet/consistency.ts";

export const reset: SessionCommand = {
  name: "reset",
  arity: 1,
  shards: "all",
  flags: ["noscript", "loading", "stale", "fast", "no_auth", "allow_busy"],
  keys: NO_KEYS,
  group: "connection",
  since: "6.2.0",
  complexity: "O(1)",
  summary: "Resets the connection to its initial state.",
  ofConnection: true,
  isForAnyTicket: true,
  isRunInMulti: true,
  redisServer: { way: "local" },
  run(call) {
    const { host, session, reply } = call;
    session.endTransaction();
    session.subscriber?.keepOnly(undefined);
    host.monitors.leave(session);
    session.tracker?.stop();
    session.writeSeries = undefined;
    session.strictSeries = undefined;
    session.database = 0;
    session.protocol = 2;
    session.name = "";
    session.noEvict = false;
    session.noTouch = false;
    session.reads = "newest";
    host.clustering.resetRouting(session, "default");
    setLevels(call, defaultLevels(host.settings));
    session.isOrderedByKey = host.settings.get("pipelineOrder") === "key";
    setReplies(session, "on");
    if (host.access.isOpen) host.access.admitAs(session, DEFAULT_USER);
    else session.dismiss();
    reply.simple("RESET");
  },
};
