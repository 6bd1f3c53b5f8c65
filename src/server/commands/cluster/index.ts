/** CLUSTER: describes the members in the format that Redis Cluster clients expect. */
import { container, type SessionCommand } from "../../session-command.ts";
import { failover } from "./failover.ts";
import { ofCluster } from "./family.ts";
import { info } from "./info.ts";
import { countkeysinslot, getkeysinslot, keyslot } from "./keys.ts";
import { links } from "./links.ts";
import { myid, myshardid, nodes, replicas, slaves } from "./nodes.ts";
import { shards, slots } from "./slots.ts";

const described = container(
  {
    name: "cluster",
    redisServer: { isLocalInRing: true },
    group: "server",
    since: "3.0.0",
    summary:
      "Describes the cluster to Redis Cluster clients. With --answer-as plain, which is the default, a member refuses every subcommand except KEYSLOT. A standalone node returns an error unless it has --cluster-enabled.",
  },
  [
    countkeysinslot,
    failover,
    getkeysinslot,
    info,
    keyslot,
    links,
    myid,
    myshardid,
    nodes,
    replicas,
    shards,
    slaves,
    slots,
  ],
);

/** As in Redis, even HELP fails on a node that is not a cluster. */
export const cluster: SessionCommand = {
  ...described,
  subcommands: described.subcommands!.map((each) =>
    each.name === "help" ? ofCluster(each, each.run) : each,
  ),
};
