/**
 * SENTINEL: every node acts as a Sentinel for its own cluster, so that Sentinel clients find the
 * leader.
 */
import { container, type SessionCommand } from "../../session-command.ts";
import { failover } from "./failover.ts";
import { ckquorum, getMasterAddrByName, master, masters, myid } from "./master.ts";
import { replicas, sentinels, slaves } from "./others.ts";

export const sentinel: SessionCommand = container(
  {
    name: "sentinel",
    redisServer: { isLocalInRing: true },
    group: "server",
    since: "2.8.4",
    summary:
      "Reports the leader to Redis Sentinel clients. With --answer-as plain, only a member answers, and only the subcommands that take a master name.",
  },
  [ckquorum, failover, getMasterAddrByName, master, masters, myid, replicas, sentinels, slaves],
);
