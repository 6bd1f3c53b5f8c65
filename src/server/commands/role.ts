// ROLE: a plain port, and a node without strict databases, is a master without replicas, unless
// REPLICAOF has made it a replica. Other ports report the Raft followers as replicas.

import { NO_KEYS } from "../../store/command.ts";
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
    "Returns the replication role. Every node is a master, or a replica after REPLICAOF. With another --answer-as than plain, Raft followers are replicas.",
  dangerous: true,
  redisServer: { isLocalInRing: true },
  run({ host, session, reply }) {
    if (host.clustering.modeOf(session) === "sentinel") {
      const { names } = host.clustering.news;
      reply.array(2);
      reply.bulk("sentinel");
      reply.array(names.size);
      for (const name of names) reply.bulk(name);
      return;
    }
    const view = host.clustering.roleOf(session);
    const link =
      view?.role === "slave"
        ? {
            address: view.leader?.address,
            state: view.leader === undefined ? "connect" : view.isCopying ? "sync" : "connected",
            offset: view.offset,
          }
        : host.state.primary;
    if (link !== undefined) {
      reply.array(5);
      reply.bulk("slave");
      reply.bulk(link.address?.host ?? "");
      reply.integer(link.address?.port ?? 0);
      reply.bulk(link.state);
      reply.integer(link.offset);
      return;
    }
    const followers =
      view?.role === "master" ? view.followers.filter(({ offset }) => offset !== undefined) : [];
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
