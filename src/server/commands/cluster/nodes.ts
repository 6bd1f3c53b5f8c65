/** CLUSTER NODES, REPLICAS, MYID and MYSHARDID: list and identify the members. */
import { CommandError } from "../../../store/command.ts";
import type { ServingMember } from "../../clustering/serving-members.ts";
import type { SessionCall, SessionCommand } from "../../session-command.ts";
import { type ClusterFacts, ofMembers } from "./family.ts";

export const nodes: SessionCommand = ofMembers(
  {
    name: "nodes",
    arity: 2,
    since: "3.0.0",
    complexity: "O(N) where N is the number of members.",
    summary: "Lists all members in Redis Cluster format, one per line.",
  },
  (reply, all, call) => {
    // StackExchange.Redis sends this to every server, and uses only database 0 if it succeeds.
    const { serving, isEnabled } = call.host.clustering;
    if (call.session.library.startsWith("SE.Redis") && !serving.isLed && !isEnabled) {
      reply.error("ERR This instance has cluster support disabled");
      return;
    }
    call.host.clustering.noteFetched(call.session);
    reply.verbatim("txt", linesOf(all, call).join(""));
  },
);

const ofReplicas = (facts: ClusterFacts): SessionCommand =>
  ofMembers({ syntax: "node-id:string", ...facts }, (reply, all, call) => {
    const id = call.args.word(2);
    if (!all.some((member) => member.id === id)) {
      reply.error(`ERR Unknown node ${id}`);
      return;
    }
    const lines = linesOf(all, call).filter((line) => line.split(" ")[3] === id);
    reply.array(lines.length);
    for (const line of lines) reply.bulk(line.trimEnd());
  });

export const replicas: SessionCommand = ofReplicas({
  name: "replicas",
  arity: 3,
  since: "5.0.0",
  complexity: "O(N) where N is the number of members.",
  summary: "Lists the followers of the leader with the given ID.",
});

export const slaves: SessionCommand = ofReplicas({
  name: "slaves",
  arity: 3,
  since: "3.0.0",
  complexity: "O(N) where N is the number of members.",
  summary: "An alias of CLUSTER REPLICAS.",
});

export const myid: SessionCommand = ofMembers(
  { name: "myid", arity: 2, since: "3.0.0", summary: "Returns the ID of this member." },
  (reply, all) => reply.bulk(selfAmong(all).id),
);

export const myshardid: SessionCommand = ofMembers(
  {
    name: "myshardid",
    arity: 2,
    since: "7.2.0",
    summary: "Returns the ID shared by the members that serve the same slots as this node.",
  },
  (reply, all, { host }) => reply.bulk(host.clustering.serving.masterOf(selfAmong(all), all).id),
);

function selfAmong(all: readonly ServingMember[]): ServingMember {
  const self = all.find(({ isSelf }) => isSelf);
  if (self !== undefined) return self;
  throw new CommandError("ERR clients cannot connect to this node");
}

function linesOf(all: readonly ServingMember[], { host }: SessionCall): string[] {
  const { serving } = host.clustering;
  const shards = serving.shards(all);
  return all.map((member) => {
    const { id, address, peerPort, isSelf, isUp, since } = member;
    const leader = serving.masterOf(member, all);
    const isMaster = member === leader;
    const flags = [isSelf ? "myself" : "", isMaster ? "master" : "slave", isUp ? "" : "fail"];
    const ranges = shards
      .filter(({ members }) => members[0] === member)
      .map(({ from, to }) => ` ${from}-${to}`);
    const words = [
      id,
      `${address.host}:${address.port}@${peerPort}`,
      flags.filter(Boolean).join(","),
      isMaster ? "-" : leader.id,
      0,
      isSelf ? 0 : Math.floor(since),
      serving.epochOf(member),
      isUp ? "connected" : "disconnected",
    ];
    return `${words.join(" ")}${ranges.join("")}\n`;
  });
}
