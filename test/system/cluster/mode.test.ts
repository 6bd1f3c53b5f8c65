// Tests which mode a cluster gets without `strict`, and that it keeps that mode.
import { expect, it, onTestFinished } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import {
  expectKeys,
  peersCluster,
  rackSizes,
  ready,
  settled,
  stop,
  writeKeys,
} from "./peers-cluster.ts";

const DEFAULT = { strict: undefined, ...ELECTION };
const RING = { strict: false };
const ALL = [0, 1, 2];

const modeOf = ({ served: { node } }: Node) =>
  `${node.settings.get("strictDatabases") || "ring"} ${node.ring!.topology.hash}`;

it("makes a new cluster strict, which runs a script with an undeclared key, also after a restart", async () => {
  const cluster = await peersCluster(3, true, DEFAULT);
  await stop(await cluster.startAll(ALL));
  const nodes = await cluster.startAll(ALL);
  expect(nodes.map(modeOf)).toEqual(["all slot", "all slot", "all slot"]);
  await nodes[1]!.execute(["EVAL", "return redis.call('SET', KEYS[1] .. ':job', 'a')", 1, "queue"]);
  expect(await nodes[2]!.get("queue:job", { as: "text" })).toBe("a");
});

it("keeps a ring without keys a ring when the flag is removed", async () => {
  const cluster = await peersCluster(3, true, DEFAULT);
  const first = await Promise.all(ALL.map((n) => cluster.start(n, ALL, RING)));
  await ready(first);
  await stop(first);
  expect((await cluster.startAll(ALL)).map(modeOf)).toEqual(Array(3).fill("ring murmur"));
});

it("restarts founders that hear late of a founder with a mode", async () => {
  const cluster = await peersCluster(3, false, DEFAULT);
  const early = await Promise.all([0, 1].map((n) => cluster.start(n, ALL)));
  expect(early.map(modeOf)).toEqual(["all slot", "all slot"]);
  const nodes = [...early, await cluster.start(2, ALL, RING)];
  await ready(nodes);
  expect(nodes.map(modeOf)).toEqual(Array(3).fill("ring murmur"));
  await writeKeys(nodes[0]!);
  await expectKeys(nodes[2]!);
});

it("asks a new pair for its mode, but not a member that returns to its pair without a disk", async () => {
  const cluster = await peersCluster(2, false, DEFAULT);
  await expect(cluster.start(0, [0, 1])).rejects.toMatchObject({
    code: "MODE_NEEDED",
    message: expect.stringMatching(/two members.*--strict all.*--strict no/),
  });
  const nodes = await Promise.all([0, 1].map((n) => cluster.start(n, [0, 1], RING)));
  await settled(nodes);
  await writeKeys(nodes[0]!);
  await nodes[0]!.close();
  await expect(cluster.start(0, [0, 1], { strict: true })).rejects.toThrow("all need the same");
  await expect(cluster.start(0, [0, 1], { strict: true, hash: "murmur" })).rejects.toMatchObject({
    code: "PEERS_DIFFER",
    message: expect.stringContaining("cluster with --strict no, and this node has --strict all"),
  });
  const again = await cluster.start(0, [0, 1]);
  await again.ready();
  expect(modeOf(again)).toBe("ring murmur");
  await expectKeys(again);
});

it("gives both members of a strict pair a vote, and keeps its keys when the first restarts without a disk", async () => {
  const cluster = await peersCluster(2, false, { strict: true });
  const nodes = await cluster.startAll([0, 1]);
  expect(nodes[0]!.served.dispatcher.strict!.group.own.raft!.configuration.voters).toHaveLength(2);
  await writeKeys(nodes[0]!);
  await nodes[0]!.close();
  const again = await cluster.start(0, [0, 1]);
  await again.ready();
  await expectKeys(again);
});

it("does not let the only voter begin an empty log while the other members refuse it", async () => {
  const ports = await freePorts(2);
  const seeds = ports.map((port, i) => `127.0.0.1:${port}:rack${i}:dc:0`);
  const start = async (i: number, strict: boolean) => {
    const cluster = { datacenter: "dc", rack: `rack${i}`, tokens: "0", seeds };
    const dynListen = `127.0.0.1:${ports[i]}`;
    const levels = { readConsistency: "dc_one", writeConsistency: "dc_one" } as const;
    const common = { listen: false, data: false, groupVoters: 1 } as const;
    const node = await createNode({ ...common, ...levels, cluster, dynListen, strict });
    onTestFinished(() => node.close());
    return node;
  };
  const [refused] = await Promise.all([start(0, true), start(1, false)]);
  // A founder waits five seconds for members that are merely down.
  await expect(refused.ready({ timeoutMs: 6500 })).rejects.toThrow();
  expect(refused.served.dispatcher.strict!.group.own.raft).toBeUndefined();
});

it("gives each member that joins a new ring a copy, up to three", async () => {
  const cluster = await peersCluster(4, false);
  const nodes = [await cluster.start(0, [0])];
  for (const n of [1, 2, 3]) {
    await settled(nodes);
    nodes.push(await cluster.start(n, [], { peers: undefined, join: [cluster.addresses[0]!] }));
  }
  await until(() => rackSizes(nodes[0]!).join() === "1,1,2");
});

it("starts a directory with a strict log without the flag, with the same strict databases", async () => {
  const data = temporaryFolder();
  for (const [strict, expected] of [
    ["1", "1"],
    [undefined, "1"],
  ] as const) {
    await using node = await createNode({ listen: false, data, strict });
    await node.ready();
    expect(node.served.node.settings.get("strictDatabases")).toBe(expected);
    for (const database of [0, 1]) await node.execute(["INCR", "count"], { database });
    expect(await node.execute(["INCRBY", "count", 0], { database: 1 })).toBe(strict ? 1 : 2);
  }
  await expect(createNode({ listen: false, data, strict: false })).rejects.toMatchObject({
    code: "STRICT_LEFT_OUT",
  });
});

it("uses quorums in a ring from seeds, and asks a ring of two racks for its levels", async () => {
  const [port, ...others] = await freePorts(3);
  const start = (racks: number) => {
    const seeds = others.slice(3 - racks).map((other) => `127.0.0.1:${other}:rack${other}:dc:0`);
    const cluster = { datacenter: "dc", rack: "rack0", tokens: "0", seeds };
    return createNode({ listen: false, data: false, dynListen: `127.0.0.1:${port}`, cluster });
  };
  await expect(start(2)).rejects.toMatchObject({ code: "CONSISTENCY_NEEDED" });
  await using node = await start(3);
  expect(node.served.node.settings.get("writeConsistency")).toBe("dc_quorum");
  expect(node.served.node.settings.get("readConsistency")).toBe("dc_quorum");
});
