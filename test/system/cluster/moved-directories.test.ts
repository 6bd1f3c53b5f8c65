// Members whose data directories are copied, or moved to other addresses.
import { expect, it } from "vitest";
import { formatHostPort } from "../../../src/base/host-port.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { breadth } from "../../breadth.ts";
import { expectKeys, peersCluster, settled, stop, writeKeys } from "./peers-cluster.ts";

const ringOf = (node: Node) => node.served.node.ring!;
const addressesAt = (node: Node) =>
  ringOf(node).topology.members.map(({ address }) => formatHostPort(address));

/** Returns the options of node `n`, which is one of the three nodes from `first` on. */
type Layout = (addresses: readonly string[], n: number, first: number) => CreateNodeOptions;

const LAYOUTS = {
  peers: () => ({}),
  seeds: (addresses, n, first) => ({
    peers: undefined,
    rack: `r${n - first}`,
    tokens: "0",
    dynSeeds: [0, 1, 2].map((i) => `${addresses[first + i]}:r${i}:localdc:0`),
    readConsistency: "dc_quorum",
    writeConsistency: "dc_quorum",
  }),
  join: (addresses, n, first) =>
    n === first
      ? { peers: [addresses[n]!], replicas: 3 }
      : { peers: undefined, join: [addresses[first]!] },
} satisfies Record<string, Layout>;

/** Stops a cluster of the nodes 0 to 2, and copies their directories to the nodes 3 to 5. */
async function copiedCluster(strict: boolean, layout: Layout = LAYOUTS.peers) {
  const cluster = await peersCluster(6, true, { strict });
  const startFrom = async (first: number, count = 3) => {
    const listed = [first, first + 1, first + 2];
    const nodes = [];
    for (const n of listed.slice(0, count)) {
      nodes.push(await cluster.start(n, listed, layout(cluster.addresses, n, first)));
    }
    if (count === 3) await settled(nodes);
    return nodes;
  };
  const nodes = await startFrom(0);
  await writeKeys(nodes[0]!);
  await stop(nodes);
  for (const n of [0, 1, 2]) cluster.copyDisk(n, n + 3);
  return { ...cluster, startFrom };
}

it.each((["peers", "seeds", "join"] as const).slice(0, breadth(1, 3)))(
  "copies that use %s never dial the original cluster, not even after a restart",
  async (layout) => {
    const { startFrom, addresses } = await copiedCluster(false, LAYOUTS[layout]);
    // This member has no links, so it would admit the copies of the other two.
    const alone = await startFrom(0, 1);
    await stop(await startFrom(3, 2));
    const copies = await startFrom(3);
    await expectKeys(copies[0]!);
    await copies[0]!.execute(["FLUSHALL"]);
    for (const copy of copies) expect(addressesAt(copy).sort()).toEqual(addresses.slice(3).sort());
    expect(ringOf(alone[0]!).linkCounters.accepts).toBe(0);
    await stop(alone);
    for (const original of await startFrom(0)) await expectKeys(original);
  },
);

it.each([true, false].slice(0, breadth(1, 2)))(
  "forms at rotated addresses, and gives an empty disk the right member (strict: %s)",
  async (strict) => {
    const cluster = await copiedCluster(strict);
    for (const n of [0, 1, 2]) cluster.copyDisk(n + 3, (n + 1) % 3);
    const nodes = await cluster.startFrom(0);
    await expectKeys(nodes[0]!);
    const { id } = ringOf(nodes[2]!).topology.self;
    await nodes[2]!.close();
    cluster.emptyDisk(2);
    nodes[2] = await cluster.start(2, [0, 1, 2]);
    expect(ringOf(nodes[2]).topology.self.id).toBe(id);
    await settled(nodes);
    await expectKeys(nodes[2]);
  },
);

it("refuses the second process of a member, whichever starts first", async () => {
  const cluster = await copiedCluster(false);
  const [, , first, , , second] = cluster.addresses;
  const nodes = await cluster.startFrom(0);
  const viaName = cluster.addresses[0]!.replace("127.0.0.1", "localhost");
  for (const options of [{}, { peers: undefined, join: [viaName] }]) {
    await expect(cluster.start(5, [0, 1, 2, 5], options)).rejects.toMatchObject({
      code: "DUPLICATE_MEMBER",
      message: expect.stringContaining(`${second} is a copy of the member that runs at ${first}`),
    });
  }

  await nodes[2]!.close();
  cluster.copyDisk(2, 5);
  nodes[2] = await cluster.start(5, [0, 1, 5]);
  await settled(nodes);
  const returned = await cluster.start(2, [0, 1, 2]);
  const refusal = `already connected at ${second}, so the process at ${first} is refused`;
  await expect.poll(() => cluster.logOf(0) + cluster.logOf(1)).toContain(refusal);
  await expect
    .poll(() => cluster.logOf(2))
    .toContain(`same member as the running node at ${second}`);
  await nodes[0]!.close();
  nodes[0] = await cluster.start(0, [0, 1, 2]);
  await settled(nodes);
  expect(ringOf(returned).peers.filter(({ session }) => session)).toEqual([]);
});
