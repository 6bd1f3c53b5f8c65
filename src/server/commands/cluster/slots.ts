/** CLUSTER SLOTS and SHARDS: map hash slots to the members that clients should use. */
import type { RespWriter } from "../../../codec/resp-writer.ts";
import type { ServingMember, Shard } from "../../clustering/serving-members.ts";
import { writeFields } from "../../facts.ts";
import type { SessionCommand } from "../../session-command.ts";
import { ofMembers } from "./family.ts";

export const slots: SessionCommand = ofMembers(
  {
    name: "slots",
    arity: 2,
    since: "3.0.0",
    complexity: "O(N) where N is the number of members.",
    summary:
      "Returns each slot range with its members, master first. This connection may then be redirected with MOVED.",
    ofConnection: true,
  },
  (reply, all, { host, session }) => {
    host.clustering.noteClusterClient(session);
    host.clustering.noteFetched(session);
    const ranges = host.clustering.serving.shards(all);
    reply.array(ranges.length);
    for (const { from, to, members } of ranges) {
      reply.array(2 + members.length);
      reply.integer(from);
      reply.integer(to);
      for (const member of members) writeNode(reply, member);
    }
  },
);

function writeNode(reply: RespWriter, { id, address }: ServingMember): void {
  reply.array(4);
  reply.bulk(address.host);
  reply.integer(address.port);
  reply.bulk(id);
  // Additional networking metadata, such as host names.
  reply.array(0);
}

export const shards: SessionCommand = ofMembers(
  {
    name: "shards",
    arity: 2,
    since: "7.0.0",
    complexity: "O(N) where N is the number of members.",
    summary: "Returns the same information as CLUSTER SLOTS, in the format of Redis 7.",
    ofConnection: true,
  },
  (reply, all, { host, session }) => {
    host.clustering.noteClusterClient(session);
    host.clustering.noteFetched(session);
    const byFirst = new Map<ServingMember, Shard[]>();
    for (const shard of host.clustering.serving.shards(all)) {
      const [first] = shard.members;
      byFirst.set(first!, [...(byFirst.get(first!) ?? []), shard]);
    }
    const onlyPort = host.settings.get("tlsCertFile") === "" ? "port" : "tls-port";
    reply.array(byFirst.size);
    for (const [first, ranges] of byFirst) {
      reply.map(2);
      reply.bulk("slots");
      reply.array(ranges.length * 2);
      for (const { from, to } of ranges) {
        reply.integer(from);
        reply.integer(to);
      }
      reply.bulk("nodes");
      const { members } = ranges[0]!;
      reply.array(members.length);
      for (const { id, address, ports } of members) {
        writeFields(reply, {
          id,
          ...(ports.plain === ports.tls
            ? { [onlyPort]: address.port }
            : { port: ports.plain, "tls-port": ports.tls }),
          ip: address.host,
          endpoint: address.host,
          role: id === first.id ? "master" : "replica",
          "replication-offset": 0,
          health: "online",
        });
      }
    }
  },
);
