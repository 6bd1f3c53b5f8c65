// Plans the nodes of `ringlet dev`: datacenters on this machine with one node per rack, so that
// every node holds all data.

import { join } from "node:path";
import { formatHostPort } from "../../base/host-port.ts";
import type { LogLevel } from "../../base/logger.ts";

/** The address on which all nodes listen. */
export const DEV_HOST = "127.0.0.1";
/** A separate cluster name, so that the nodes cannot join another cluster by accident. */
export const DEV_CLUSTER = "dev";
/** Distance between a node's client port and its peer port. */
export const PEER_PORT_OFFSET = 10;

export interface NodePorts {
  readonly clients: number;
  readonly peers: number;
  readonly stats: number;
  readonly web?: number;
  /** With several datacenters, the port of the relay through which peers connect. */
  readonly relay?: number;
}

export interface PlannedNode {
  /** The node's number, starting at 1. */
  readonly number: number;
  readonly datacenter: string;
  readonly rack: string;
  readonly ports: NodePorts;
  /** The `ringlet` arguments that start the node. */
  readonly args: readonly string[];
}

/** Returns the preferred ports of each node. */
export function wantedPorts(
  nodes: number,
  firstPort: number,
  firstStatsPort: number,
  firstWebPort?: number,
): NodePorts[] {
  // With more than ten nodes, the default offset would make peer ports overlap client ports.
  const offset = Math.max(PEER_PORT_OFFSET, nodes);
  return Array.from({ length: nodes }, (_, i) => ({
    clients: firstPort + i,
    peers: firstPort + offset + i,
    stats: firstStatsPort + i,
    ...(firstWebPort !== undefined && { web: firstWebPort + i }),
  }));
}

/** Returns the datacenter of the node with the index `i`, among `nodes` in total. */
export const datacenterOf = (i: number, nodes: number, datacenters: number): string =>
  datacenters === 1 ? "localdc" : `dc${Math.floor((i * datacenters) / nodes) + 1}`;

/** Returns the data directory of the node with this number. */
export const folderOf = (folder: string, number: number): string => join(folder, `node-${number}`);

interface PlanOptions {
  readonly folder?: string | undefined;
  readonly isStrict?: boolean;
  readonly datacenters?: number;
}

/**
 * Returns the command line of each node. `isStrict` makes all databases strict. Each node gets a
 * data directory in `folder`; without it, all nodes hold their data in memory.
 */
export function planNodes(
  allPorts: readonly NodePorts[],
  logLevel: LogLevel,
  { folder, isStrict = false, datacenters = 1 }: PlanOptions = {},
): PlannedNode[] {
  const count = allPorts.length / datacenters;
  const datacenter = (i: number) => datacenterOf(i, allPorts.length, datacenters);
  const token = (i: number) => String(Math.floor(((i % count) * 2 ** 32) / count));
  const rack = (i: number) => `rack${(i % count) + 1}`;
  const at = (port: number) => formatHostPort({ host: DEV_HOST, port });
  const seeds = allPorts.map(
    ({ peers, relay = peers }, i) => `${at(relay)}:${rack(i)}:${datacenter(i)}:${token(i)}`,
  );
  // With quorums, acknowledged writes survive the loss of one node.
  const level = count >= 3 ? "dc_quorum" : "dc_one";
  return allPorts.map((ports, i) => ({
    number: i + 1,
    datacenter: datacenter(i),
    rack: rack(i),
    ports,
    args: [
      "serve",
      "--listen",
      at(ports.clients),
      "--stats-listen",
      at(ports.stats),
      ...(ports.web === undefined ? [] : ["--web-listen", at(ports.web)]),
      "--console-data",
      "yes",
      "--cluster-name",
      DEV_CLUSTER,
      "--datacenter",
      datacenter(i),
      "--rack",
      rack(i),

      "--tokens",
      token(i),
      "--dyn-listen",
      at(ports.peers),
      ...(ports.relay === undefined ? [] : ["--dyn-advertise", at(ports.relay)]),
      ...seeds.flatMap((seed) => ["--dyn-seeds", seed]),
      "--read-consistency",
      level,
      "--write-consistency",
      level,
      "--log-level",
      logLevel,
      ...(isStrict ? ["--strict", "all", "--hash", "slot"] : []),
      ...(folder === undefined ? ["--save", ""] : ["--data", folderOf(folder, i + 1)]),
    ],
  }));
}
