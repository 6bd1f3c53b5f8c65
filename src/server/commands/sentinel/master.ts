/**
 * SENTINEL GET-MASTER-ADDR-BY-NAME, MASTER, MASTERS, CKQUORUM and MYID: describe the master and the
 * quorum.
 */
import { writeFields } from "../../facts.ts";
import type { SessionCall, SessionCommand } from "../../session-command.ts";
import { commonFields, type NamedCluster, ofSentinel } from "./family.ts";

const NO_LEADER = "IDONTKNOW this member knows no leader; ask another Sentinel";

export const getMasterAddrByName: SessionCommand = ofSentinel(
  {
    name: "get-master-addr-by-name",
    arity: 3,
    syntax: "name:string",
    summary:
      "Returns the address of the Raft leader, or of a ring member if there are no strict databases. Without --open-sentinel, every name refers to this cluster.",
  },
  (reply, watched, call) => {
    if (isOutdated(watched, call)) return reply.error(NO_LEADER);
    const { host, port } = watched.master.address;
    reply.array(2);
    reply.bulk(host);
    reply.bulk(String(port));
  },
);

export const master: SessionCommand = ofSentinel(
  {
    name: "master",
    arity: 3,
    syntax: "name:string",
    summary: "Describes the master.",
  },
  (reply, watched, call) =>
    isOutdated(watched, call)
      ? reply.error(NO_LEADER)
      : writeFields(reply, masterFields(watched, call), true),
);

export const masters: SessionCommand = ofSentinel(
  {
    name: "masters",
    arity: 2,
    summary:
      "Describes the master once per known name: the cluster name, mymaster, and any name that a client has used. With --open-sentinel, there is one name.",
  },
  (reply, watched, call) => {
    const { names } = call.host.clustering.news;
    // redis-py asks the next Sentinel about a master that is down, but raises an error reply.
    const master = isOutdated(watched, call) ? { ...watched.master, isUp: false } : watched.master;
    reply.array(names.size);
    for (const name of names) {
      writeFields(reply, masterFields({ ...watched, master, name }, call), true);
    }
  },
);

/**
 * Returns true if the client should ask another Sentinel, because this member may be cut off from a
 * newer leader. Otherwise a former leader would attract the clients that it has just disconnected.
 * A member with ring databases or shards may still serve them, so it always names a master.
 */
function isOutdated(
  { master }: NamedCluster,
  { host: { strict, settings } }: SessionCall,
): boolean {
  if (strict === undefined || strict.shards !== undefined) return false;
  if (settings.get("strictDatabases") !== "all" || strict.group.leader !== undefined) return false;
  return master.isSelf || strict.group.outageReason !== undefined;
}

function masterFields({ name, master, replicas, sentinels }: NamedCluster, { host }: SessionCall) {
  return {
    ...commonFields(name, "master", master),
    "info-refresh": 0,
    "role-reported": "master",
    "role-reported-time": 0,
    "config-epoch": host.strict?.group.status?.term ?? 0,
    "num-slaves": replicas.length,
    "num-other-sentinels": sentinels.filter(({ isSelf }) => !isSelf).length,
    quorum: host.strict?.group.status?.votes.needed ?? 1,
    "failover-timeout": 1000,
    "parallel-syncs": 1,
  };
}

export const ckquorum: SessionCommand = ofSentinel(
  {
    name: "ckquorum",
    arity: 3,
    syntax: "name:string",
    summary: "Checks whether enough voters are connected to elect a leader.",
  },
  (reply, { sentinels }, { host }) => {
    const usable = sentinels.filter(({ isUp }) => isUp).length;
    const votes = host.strict?.group.status?.votes;
    if (votes !== undefined && votes.present < votes.needed) {
      reply.error(
        `NOQUORUM ${usable} usable Sentinels. Not enough available Sentinels to reach the majority and authorize a failover`,
      );
      return;
    }
    reply.simple(`OK ${usable} usable Sentinels. Quorum and failover authorization can be reached`);
  },
);

export const myid: SessionCommand = ofSentinel(
  { name: "myid", arity: 2, since: "6.2.0", summary: "Returns the ID of this member." },
  (reply, { sentinels }) => reply.bulk(sentinels.find(({ isSelf }) => isSelf)?.id ?? ""),
);
