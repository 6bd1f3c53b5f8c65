/**
 * Starts in-process targets whose replies must be the same: a standalone node, and strict clusters
 * of one and three members.
 */

import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { RawClient } from "../differential/raw-client.ts";
import { SharedTarget, SocketTarget, type Target } from "../differential/targets.ts";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { linked } from "../helpers/linked.ts";

export interface StrictTarget {
  readonly target: Target;
  readonly nodes: readonly Node[];
  close(): Promise<void>;
}

const LISTEN = { host: "127.0.0.1", port: 0 };

/** `strict` is undefined for a standalone node. */
export async function startTarget(
  name: string,
  members: number,
  strict?: string,
): Promise<StrictTarget> {
  const nodes = await startNodes(members, strict === undefined ? {} : { strict });
  const clients = await Promise.all(
    nodes.map(({ address }) => RawClient.connect({ ...address, noDelay: true })),
  );
  return {
    target: members === 1 ? new SocketTarget(name, clients[0]!) : new SharedTarget(name, clients),
    nodes,
    close: async () => {
      for (const client of clients) client.close();
      await Promise.all(nodes.map((node) => node.close()));
    },
  };
}

/** Options of createNode that all members get. */
export type StrictOptions = Omit<CreateNodeOptions, "listen" | "cluster">;

/** Starts a standalone node, or the members of a cluster and waits for all their links. */
export async function startNodes(members: number, options: StrictOptions): Promise<Node[]> {
  if (members === 1) return [await createNode(orInMemory({ ...options, listen: LISTEN }))];
  const ports = await freePorts(members);
  const seeds = ports.map((port, at) => `127.0.0.1:${port}:r${at}:dc1:0`);
  const start = (port: number, at: number) =>
    createNode(
      orInMemory({
        ...ELECTION,
        ...AT_ONE,
        ...options,
        listen: LISTEN,
        clusterName: "strict",
        datacenter: "dc1",
        rack: `r${at}`,
        tokens: "0",
        dynListen: `127.0.0.1:${port}`,
        dynSeeds: seeds.filter((_, other) => other !== at),
      }),
    );
  const nodes = await Promise.all(ports.map(start));
  await Promise.all(nodes.map((node) => node.ready()));
  await linked(nodes);
  return nodes;
}
