// Starts the deployments in which search must behave alike.

import { afterAll, beforeAll } from "vitest";
import { breadth } from "../../breadth.ts";
import { InProcessRing } from "../cluster/in-process-ring.ts";
import { ELECTION, places, startCluster } from "../helpers/cluster-harness.ts";
import { startNode } from "../helpers/harness.ts";

export const DEPLOYMENTS = ["a standalone node", "a strict cluster", "a sharded ring"] as const;

/** The deployments for tests of queries. A strict member runs a query as a standalone node does. */
export const MAIN_DEPLOYMENTS = DEPLOYMENTS.filter((name) =>
  breadth(name !== "a strict cluster", true),
);

/** Starts a deployment for the enclosing suite. Returns a function that returns each member's URL in turn. */
export function useDeployment(deployment: (typeof DEPLOYMENTS)[number]): () => string {
  let running: { stop(): unknown } | undefined;
  let ports: readonly number[];
  let turn = 0;
  beforeAll(async () => {
    if (deployment === "a standalone node") {
      const node = await startNode({ keep: true });
      [running, ports] = [node, [node.port]];
      return;
    }
    // LangChain writes keys of different owners in one MULTI.
    const layout =
      deployment === "a strict cluster"
        ? { places: places(3), flags: ["--strict", "all"] }
        : { places: places(1, 3), flags: ["--split-transactions", "yes"] };
    const cluster = await startCluster({ ...layout, keep: true });
    [running, ports] = [cluster, cluster.members.map(({ port }) => port)];
    await cluster.ready();
  });
  afterAll(() => running?.stop());
  return () => `redis://127.0.0.1:${ports[turn++ % ports.length]}`;
}

/** Like useDeployment(), but a cluster runs in the test's process, except in breadth runs. */
export function useDeploymentInProcess(deployment: (typeof DEPLOYMENTS)[number]): () => string {
  if (breadth(deployment === "a standalone node", true)) return useDeployment(deployment);
  let ring: InProcessRing;
  let turn = 0;
  beforeAll(async () => {
    ring = await (deployment === "a strict cluster"
      ? InProcessRing.start(places(3), () => ({ ...ELECTION, strict: "all" }))
      : InProcessRing.start(places(1, 3), () => ({ splitTransactions: true })));
  });
  afterAll(() => ring?.close());
  return () => `redis://127.0.0.1:${ring.node(turn++ % ring.indexes.length).address.port}`;
}
