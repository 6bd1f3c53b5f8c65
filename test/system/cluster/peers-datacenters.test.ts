// Clusters whose --peers list names datacenters.
import { expect, it } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { expectKeys, peersCluster, settled, writeKeys } from "./peers-cluster.ts";

async function clusterOf(count: number) {
  const { addresses, start, logOf } = await peersCluster(count, true);
  return {
    addresses,
    logOf,
    /** `sites` has the datacenter of each listed node. */
    start: (n: number, sites: string, own: CreateNodeOptions = {}) =>
      start(n, [], {
        ...own,
        peers: sites.split(" ").map((site, i) => `${addresses[i]}@${site}/`),
      }),
  };
}

const layoutOf = (node: Node) =>
  node.served.node
    .ring!.topology.datacenters.map(({ name, racks }) => `${name} ${racks.length}`)
    .sort();

it("founds two datacenters from equal lists only, and then keeps the agreed layout", async () => {
  const { start, addresses, logOf } = await clusterOf(2);
  const east = await start(0, "east west");
  await expect(start(1, "east north")).rejects.toMatchObject({
    code: "PEERS_DIFFER",
    message: expect.stringContaining(
      `${addresses[1]} is in datacenter north here, and in west there`,
    ),
  });
  const west = await start(1, "east west");
  await settled([east, west]);
  await east.set("key", "value");
  await expect.poll(() => west.get("key")).toBeTruthy();
  await west.close();
  expect(layoutOf(await start(1, "east north"))).toEqual(["east 1", "west 1"]);
  expect(logOf(1)).toContain("into datacenter north, but it is a member of west");
});

it("adds a datacenter whose members start at the same time", async () => {
  const { start } = await clusterOf(3);
  const east = await start(0, "east");
  await settled([east]);
  await writeKeys(east);
  const west = await Promise.all([1, 2].map((n) => start(n, "east west west")));
  await settled([east, ...west]);
  expect(layoutOf(east)).toEqual(["east 1", "west 2"]);
  await east.close();
  await expectKeys(west[1]!);
});

it("stays ready for ring databases while the strict databases have no majority", async () => {
  const { start } = await clusterOf(3);
  const ports = await freePorts(3);
  const nodes = await Promise.all(
    ports.map((port, n) =>
      start(n, "east west west", { strict: "1", statsListen: `127.0.0.1:${port}` }),
    ),
  );
  await settled(nodes);
  await Promise.all(nodes.slice(1).map((node) => node.close()));
  const ask = async (path: string) => (await fetch(`http://127.0.0.1:${ports[0]}${path}`)).text();
  await expect.poll(() => ask("/readyz")).toMatch(/^strict databases/);
  expect(await ask("/readyz/ring")).toBe("ready\n");
  await writeKeys(nodes[0]!);
});
