// Clusters of several sizes that are started with --peers, and their restarts with other lists.
import { describe, expect, it } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { startNode } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";
import { expectKeys, peersCluster, rackSizes, settled, stop, writeKeys } from "./peers-cluster.ts";

const AT_ONE = { readConsistency: "dc_one", writeConsistency: "dc_one" } as const;
const upTo = (count: number) => Array.from({ length: count }, (_, i) => i);

describe.each([false, true])("with strict: %s", (strict) => {
  it.each([
    [1, [1]],
    [2, [1, 1]],
    [4, [1, 1, 2]],
    [5, [1, 2, 2]],
    [7, [2, 2, 3]],
  ])("starts %i peers one after another, and restarts them", async (count, racks) => {
    const cluster = await peersCluster(count, true, { strict });
    const nodes = [];
    for (const n of upTo(count)) nodes.push(await cluster.start(n, upTo(count)));
    await settled(nodes);
    expect(rackSizes(nodes[0]!)).toEqual(racks);
    await writeKeys(nodes[0]!);
    await nodes[0]!.execute(["RPUSH", "{user}:from", "item"]);
    await nodes[0]!.execute(["RENAME", "{user}:from", "{user}:to"]);
    await stop(nodes);
    const again = await cluster.startAll(upTo(count).reverse());
    await expectKeys(again[0]!);
    expect(await again[0]!.execute(["LLEN", "{user}:to"])).toBe(1);
  });

  it("gives a member with an empty disk its place and data back, with any list", async () => {
    const cluster = await peersCluster(4, true, { strict });
    const nodes = await cluster.startAll([0, 1, 2]);
    await writeKeys(nodes[0]!);
    const replaceDisk = async (n: number, listed: number[]) => {
      await nodes[n]!.close();
      cluster.emptyDisk(n);
      nodes[n] = await cluster.start(n, listed);
      await settled(nodes);
      await expectKeys(nodes[n]!);
    };
    await replaceDisk(0, [0, 1, 2]);
    await replaceDisk(1, [0, 1, 2, 3]);
    nodes.push(await cluster.start(3, [0, 1, 2, 3]));
    await settled(nodes);
    await replaceDisk(2, [0, 1, 2]);
    expect(cluster.logOf(2)).toContain("--peers omits members of the cluster");
    await replaceDisk(3, [0, 1, 2, 3]);
    expect(rackSizes(nodes[3]!)).toEqual([1, 1, 2]);
  });
});

describe.each([false, true])("with a data directory: %s", (isDurable) => {
  it("extends the list in a rolling restart", async () => {
    const cluster = await peersCluster(5, isDurable);
    const nodes = await cluster.startAll([0, 1, 2]);
    await writeKeys(nodes[0]!);
    for (const n of [0, 1]) {
      await nodes[n]!.close();
      nodes[n] = await cluster.start(n, upTo(5));
      await settled(nodes);
    }
    // The new nodes start while a member is down, and wait for it.
    await nodes[2]!.close();
    const joining = Promise.all([cluster.start(3, upTo(5)), cluster.start(4, upTo(5))]);
    await until(() => /Waiting to join the cluster.*is down/.test(cluster.logOf(3)));
    nodes[2] = await cluster.start(2, upTo(5));
    nodes.push(...(await joining));
    await settled(nodes);
    expect(rackSizes(nodes[4]!)).toEqual([1, 2, 2]);
    await expectKeys(nodes[4]!);
  });

  it("extends the list while all members are stopped", async () => {
    const cluster = await peersCluster(4, isDurable);
    const before = await cluster.startAll([0, 1, 2]);
    await writeKeys(before[0]!);
    await stop(before);
    const nodes = await cluster.startAll([3, 2, 1, 0]);
    await settled(nodes);
    expect(rackSizes(nodes[0]!)).toEqual([1, 1, 2]);
    if (!isDurable) await writeKeys(nodes[1]!);
    await expectKeys(nodes[0]!);
  });
});

it("a cluster has all data types as soon as it is ready, also if the last node starts late", async () => {
  const cluster = await peersCluster(3, false);
  const nodes = [await cluster.start(0, upTo(3)), await cluster.start(1, upTo(3))];
  const pushed = nodes.map((node) => node.ready().then(() => node.execute(["RPUSH", "list", "x"])));
  await until(() => [0, 1].every((n) => cluster.logOf(n).includes("ready() is still waiting")));
  await cluster.start(2, upTo(3));
  expect((await Promise.all(pushed)).sort()).toEqual([1, 2]);
});

it("moves a cluster from seeds to --peers, and keeps its layout", async () => {
  const cluster = await peersCluster(2, true);
  const dynSeeds = cluster.addresses.map((address, n) => `${address}:r${n}:localdc:7`);
  const withSeeds = (n: number) =>
    cluster.start(n, [], { peers: undefined, dynSeeds, ...AT_ONE, rack: `r${n}`, tokens: "7" });
  const nodes = [await withSeeds(0), await withSeeds(1)];
  await settled(nodes);
  await writeKeys(nodes[1]!);
  await nodes[1]!.close();
  nodes[1] = await cluster.start(1, [0, 1]);
  await settled(nodes);
  expect(nodes[1].served.node.ring!.topology.self.rack).toBe("r1");
  await expectKeys(nodes[1]);
});

it("serves no strict data before the cluster has formed, even with one voter", async () => {
  const cluster = await peersCluster(2, false, { strict: true, groupVoters: 1 });
  const first = cluster.addresses[0]! < cluster.addresses[1]! ? 0 : 1;
  const node = await cluster.start(first, [0, 1]);
  await expect(node.set("key", "value")).rejects.toThrow();
  await settled([node, await cluster.start(1 - first, [0, 1])]);
  await writeKeys(node);
});

it("names a peer that does not resolve, and keeps waiting", async () => {
  const { addresses } = await peersCluster(1, false);
  const node = await createNode({
    data: false,
    listen: false,
    peers: `${addresses[0]},missing.invalid`,
    bind: "127.0.0.1",
    strict: false,
  });
  try {
    await until(() => /missing\.invalid:8101 \((?!no answer)/.test(node.served.ring!.refusal!));
    await expect(node.ready({ timeoutMs: 1 })).rejects.toThrow(/waiting for missing\.invalid/);
  } finally {
    await node.close();
  }
});

it("lets a process that had to restart for its join leave the cluster and exit", async () => {
  const cluster = await peersCluster(2, true, { replicas: 1 });
  await stop(await cluster.startAll([0]));
  const [founder, own] = cluster.addresses as [string, string];
  const added = await startNode({
    flags: [
      "--peers",
      `${founder},${own}`,
      "--dyn-listen",
      own,
      "--replicas",
      "1",
      "--strict",
      "no",
    ],
  });
  const node = await cluster.start(0, [0, 1]);
  const { keeper } = node.served.node.ring!;
  await until(() => keeper.document.members.length === 2 && keeper.document.change === undefined);
  await until(() => node.execute(["RINGLET", "MEMBER", "LEAVE", own]).then(Boolean, () => false));
  expect(await added.ended).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/restarts to join it.*has left the cluster/s),
  });
});
