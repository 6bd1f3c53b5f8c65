/** READONLY, READWRITE and ASKING: the connection commands of Redis Cluster clients. */

import type { ReadsFrom } from "../../engine/client.ts";
import { NO_KEYS } from "../../store/command.ts";
import type { SessionCommand } from "../session-command.ts";
import { requireCluster } from "./cluster/family.ts";

const ofConnection = (name: string, summary: string, reads?: ReadsFrom): SessionCommand => ({
  name,
  arity: 1,
  flags: ["loading", "stale", "fast"],
  keys: NO_KEYS,
  group: "server",
  since: "3.0.0",
  complexity: "O(1)",
  summary,
  ofConnection: true,
  isForAnyTicket: true,
  redisServer: { isLocalInRing: true },
  run(call) {
    const { host, session, reply } = call;
    if (reads === undefined || !host.clustering.ports.isPlainMember(session)) requireCluster(call);
    if (reads !== undefined) session.reads = reads;
    host.clustering.noteClusterClient(session);
    reply.ok();
    return undefined;
  },
});

export const readonly: SessionCommand = ofConnection(
  "readonly",
  "Lets this member answer the connection's reads on strict databases locally. The results may be stale.",
  "here",
);

export const readwrite: SessionCommand = ofConnection(
  "readwrite",
  "Undoes READONLY, so that reads return the latest value again.",
  "newest",
);

export const asking: SessionCommand = ofConnection(
  "asking",
  "Has no effect, because Ringlet never sends ASK redirections.",
);
