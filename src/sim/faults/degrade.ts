/**
 * Faults that leave every member running: slow members, and faults of whole datacenters. They
 * affect the traffic between current members, not that of clients.
 */
import type { SimCluster, SimNode } from "../cluster.ts";
import { SharedLink } from "../network/shared-link.ts";
import type { Degradation } from "./fault.ts";

/** Ends a fault. It must be called at most once. */
export type Undo = () => void;

type Direction = readonly [from: string, to: string];

/** Injects a fault of a plan. `links` are the links between the datacenters. */
export function degrade(
  cluster: SimCluster,
  links: readonly SharedLink[],
  fault: Degradation,
): Undo {
  switch (fault.kind) {
    case "slow-network":
      return slowNetwork(cluster, cluster.node(fault.node), fault.byMs);
    case "slow-processor":
      return slowProcessor(cluster.node(fault.node), fault.share, fault.periodMs);
    case "slow-disk":
      return slowDisk(cluster.node(fault.node), fault.byMs);
    case "send-only":
      return sendOnly(cluster, cluster.node(fault.node));
    case "clock-shift":
      return jumpClocks(cluster, fault.datacenter, fault.byMs);
    case "datacenter-cut":
      return cutDatacenter(cluster, fault.datacenter);
    case "narrow-link":
      for (const link of links) link.bytesPerSecond = fault.bytesPerSecond;
      return () => {
        for (const link of links) link.bytesPerSecond = Number.POSITIVE_INFINITY;
      };
  }
}

/** Delays the traffic between a member and all other members by `ms` each way. */
export function slowNetwork(cluster: SimCluster, node: SimNode, ms: number): Undo {
  const slowed = bothWays(cluster.nodes, [node]);
  const delay = (byMs: number) => {
    for (const [from, to] of slowed) cluster.network.delay(from, to, byMs);
  };
  delay(ms);
  return () => delay(-ms);
}

/** Lets a member's current process run for only `share` of each period. */
export function slowProcessor(node: SimNode, share: number, periodMs?: number): Undo {
  return node.process!.throttle(share, periodMs);
}

/** Adds `ms` to each sync of a member's disk. */
export function slowDisk({ disk, host }: SimNode, ms: number): Undo {
  if (disk === undefined) throw new Error(`${host} has no disk; start the cluster with disks`);
  disk.delayMs += ms;
  return () => {
    disk.delayMs -= ms;
  };
}

/** Lets a member send to the other members, but not receive from them. */
export function sendOnly(cluster: SimCluster, node: SimNode): Undo {
  return block(cluster, directions(cluster.nodes, [node]));
}

/** Blocks the traffic between a datacenter and all others. Nobody is notified. */
export function cutDatacenter(cluster: SimCluster, datacenter: string): Undo {
  const others = cluster.nodes.filter(({ place }) => place.datacenter !== datacenter);
  return block(cluster, bothWays(membersOf(cluster, datacenter), others));
}

/** Moves all clocks of a datacenter at once, as a faulty time server does. */
export function jumpClocks(cluster: SimCluster, datacenter: string, byMs: number): Undo {
  const members = membersOf(cluster, datacenter);
  for (const node of members) node.jumpClock(byMs);
  return () => {
    for (const node of members) node.jumpClock(-byMs);
  };
}

/**
 * Routes the traffic from one datacenter to another through a new link, which replaces any earlier
 * one. The link counts bytes, and its bandwidth can be limited.
 */
export function linkDatacenters(cluster: SimCluster, from: string, to: string): SharedLink {
  const link = new SharedLink();
  for (const direction of directions(membersOf(cluster, from), membersOf(cluster, to))) {
    cluster.network.route(...direction, link);
  }
  return link;
}

/** Calls linkDatacenters() for both directions between all datacenters. */
export function linkAllDatacenters(cluster: SimCluster): SharedLink[] {
  const names = [...new Set(cluster.nodes.map(({ place }) => place.datacenter))];
  return names.flatMap((from) =>
    names.filter((to) => to !== from).map((to) => linkDatacenters(cluster, from, to)),
  );
}

function block({ network }: SimCluster, blocked: readonly Direction[]): Undo {
  for (const [from, to] of blocked) network.block(from, to);
  return () => {
    for (const [from, to] of blocked) network.unblock(from, to);
  };
}

function membersOf({ nodes }: SimCluster, datacenter: string): SimNode[] {
  return nodes.filter(({ place }) => place.datacenter === datacenter);
}

function directions(senders: readonly SimNode[], receivers: readonly SimNode[]): Direction[] {
  return senders.flatMap((from) =>
    receivers.filter((to) => to !== from).map((to) => [from.host, to.host] as const),
  );
}

function bothWays(some: readonly SimNode[], others: readonly SimNode[]): Direction[] {
  return [...directions(some, others), ...directions(others, some)];
}
