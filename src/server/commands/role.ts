// ROLE: reports the Raft leader as a master and its followers as replicas. A node without strict
// databases is a master without replicas.

import { NO_KEYS } from "../../store/commands/command.ts";
import type { SessionCommand } from "../session-command.ts";

export const role: SessionCommand = {
  name: "role",
  arity: 1,
  flags: ["noscript", "loading", "stale", "fast"],
  keys: NO_KEYS,
  group: "server",
  since: "2.8.12",
  complexity: "O(1)",
  summary:
    "Returns the replication role. The Raft leader is the master and the other members are replicas. A node without strict databases is a master.",
  dangerous: true,
  redisServer: { isLocalInRing: true },
  run({ host, reply }) {
    const view = host.clustering.role;
    if (view?.role === "slave") {
      reply.array(5);
      reply.bulk("slave");
      reply.bulk(view.leader?.address.host ?? "");
      reply.integer(view.leader?.address.port ?? 0);
      reply.bulk(view.leader === undefined ? "connect" : view.isCopying ? "sync" : "connected");
      reply.integer(view.offset);
      return;
    }
    const followers = view?.followers.filter(({ offset }) => offset !== undefined) ?? [];
    reply.array(3);
    reply.bulk("master");
    reply.integer(view?.offset ?? 0);
    reply.array(followers.length);
    for (const { member, offset } of followers) {
      reply.array(3);
      reply.bulk(member.address.host);
      reply.bulk(String(member.address.port));
      reply.bulk(String(offset));
    }
  },
};
