// `ringlet ring plan --hash slot` switches a running ring to placement by hash slot.
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { expectKeys, peersCluster, settled, stop, writeKeys } from "./peers-cluster.ts";

const THREE = [0, 1, 2];

function connect({ address }: Node): Redis {
  const client = new Redis({ ...address, retryStrategy: null }).on("error", () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

const member = (node: Node, ...words: string[]) =>
  connect(node).call("RINGLET", "MEMBER", ...words);
const plan = (node: Node) => member(node, "PLAN", "HASH", "slot");
const hashesOf = (nodes: readonly Node[]) =>
  nodes.map(({ served }) => served.node.ring!.topology.hash);

async function inNewestFormat(nodes: readonly Node[]): Promise<void> {
  await settled(nodes);
  await until(() => nodes.every(({ served }) => served.node.store.ordersWrites));
}

it("the switch loses no write, outranks old flags at a restart, and lets the ring grow", async () => {
  const { start, startAll, addresses, logOf } = await peersCluster(4, true);
  let nodes = await startAll(THREE);
  await inNewestFormat(nodes);
  await writeKeys(nodes[0]!);
  const client = connect(nodes[1]!);
  expect(await member(nodes[0]!, "PLAN", "ADD", addresses[3]!)).toMatch(
    /Recommended first: ringlet ring plan --hash slot/,
  );

  let [isSwitching, count] = [true, 0];
  const ring = (...words: string[]) =>
    runInProcess(["ring", ...words, "--node", `127.0.0.1:${nodes[0]!.address.port}`]);
  const switching = async () => {
    expect((await ring("plan", "--hash", "slot")).stdout).toContain("from murmur to slot");
    expect(hashesOf(nodes)).toEqual(["murmur", "murmur", "murmur"]);
    expect((await ring("commit")).stdout).toContain("now places keys by Redis Cluster hash slot");
  };
  const counting = async () => {
    while (isSwitching) expect(await client.incr("counter")).toBe(++count);
  };
  await Promise.all([switching().finally(() => (isSwitching = false)), counting()]);
  expect(hashesOf(nodes)).toEqual(["slot", "slot", "slot"]);
  await expect(plan(nodes[1]!)).rejects.toThrow("already uses the hash function slot");

  await stop(nodes);
  nodes = await Promise.all([
    start(0, THREE),
    start(1, THREE, { hash: "murmur" }),
    start(2, THREE, { hash: "slot" }),
  ]);
  await settled(nodes);
  expect(hashesOf(nodes)).toEqual(["slot", "slot", "slot"]);
  expect(logOf(1)).toContain("--hash murmur does not change that. Set --hash slot, or omit it");

  await expect(start(3, [...THREE, 3], { hash: "murmur" })).rejects.toThrow(
    /--hash is murmur on the new node and slot in the cluster/,
  );
  nodes.push(await start(3, [...THREE, 3]));
  await settled(nodes);
  for (const node of nodes) {
    await expectKeys(node);
    expect(await connect(node).get("counter")).toBe(`${count}`);
  }
});

it("members without a data directory restart with either hash, and strict databases remain", async () => {
  const { start, startAll } = await peersCluster(3, false);
  const nodes = await startAll(THREE);
  await inNewestFormat(nodes);
  await writeKeys(nodes[0]!);
  await connect(nodes[0]!).call("RINGLET", "MAKE-STRICT", "1");
  await nodes[0]!.set("key", "strict", { database: 1 });
  await plan(nodes[0]!);
  await member(nodes[0]!, "COMMIT");
  for (const [n, options] of [[1, {}] as const, [2, { hash: "slot" }] as const]) {
    await nodes[n]!.close();
    nodes[n] = await start(n, THREE, options);
    await settled(nodes);
    await expectKeys(nodes[n]);
    expect(Buffer.from((await nodes[n].get("key", { database: 1 }))!).toString()).toBe("strict");
  }
  expect(hashesOf(nodes)).toEqual(["slot", "slot", "slot"]);
});

it("a search finds each document once after the switch and a join", async () => {
  const { start, startAll } = await peersCluster(3, false, { replicas: 2 });
  const nodes = await startAll([0, 1]);
  await inNewestFormat(nodes);
  const client = connect(nodes[0]!);
  await client.call("FT.CREATE", "index", "PREFIX", "1", "doc:", "SCHEMA", "n", "NUMERIC");
  const keys = Array.from({ length: 40 }, (_, n) => `doc:${n}`).sort();
  for (const key of keys) await client.hset(key, { n: 1 });
  await plan(nodes[0]!);
  await member(nodes[0]!, "COMMIT");
  nodes.push(await start(2, THREE));
  await settled(nodes);
  for (const node of nodes) {
    const reply = await connect(node).call("FT.SEARCH", "index", "*", "NOCONTENT", "LIMIT", 0, 99);
    expect(
      JSON.stringify(reply)
        .match(/doc:\d+/g)!
        .sort(),
    ).toEqual(keys);
  }
});

it("--hash slot alone does not switch a ring, and the switch needs all members", async () => {
  const { start, startAll, logOf, addresses } = await peersCluster(4, true);
  const nodes = await startAll(THREE);
  await inNewestFormat(nodes);
  await writeKeys(nodes[0]!);
  const first = nodes[0]!;
  await expect(member(first, "PLAN", "HASH", "md5")).rejects.toThrow(
    "only to the hash function slot",
  );
  await plan(first);
  await nodes[2]!.close();
  await until(() => first.members().some(({ state }) => state === "down"));
  await expect(member(first, "COMMIT")).rejects.toThrow(addresses[2]);

  nodes[2] = await start(2, THREE, { hash: "slot" });
  await settled(nodes);
  await expectKeys(nodes[2]);
  expect(logOf(2)).toContain("To switch, run ringlet ring plan --hash slot");

  await member(first, "PLAN", "ADD", addresses[3]!);
  await member(first, "COMMIT");
  await expect(plan(first)).rejects.toThrow("RING_BUSY another change is under way");
  nodes.push(await start(3, [...THREE, 3]));
  await settled(nodes);
  await expect(plan(first)).rejects.toThrow(/rack \S+ has several members.*snapshot export/);
  expect(new Set(hashesOf(nodes))).toEqual(new Set(["murmur"]));
});

it.each([
  ["another hash tag", { hashTag: "[]" }, "slot needs --hash-tag {}, and the ring has []"],
  ["an older ring format", { formatUpgrade: "postpone" }, "only in ring format 8"],
] as const)("the switch is refused in a ring with %s", async (_, options, reason) => {
  const nodes = await (await peersCluster(2, false, options)).startAll([0, 1]);
  await settled(nodes);
  await expect(plan(nodes[0]!)).rejects.toThrow(reason);
  await expect(member(nodes[0]!, "COMMIT")).rejects.toThrow(/plan/);
  expect(hashesOf(nodes)).toEqual(["murmur", "murmur"]);
});

it("a node with --hash slot refuses another hash tag", async () => {
  const { start } = await peersCluster(1, false, { hash: "slot", hashTag: "[]" });
  await expect(start(0, [0])).rejects.toMatchObject({ code: "BAD_HASH_TAG" });
});

it.each([
  [{ hash: "slot" }, /--hash differs between the members/],
  [{ hashTag: "[]" }, /--hash-tag differs between the members/],
] as const)(
  "founders that differ in %j form no cluster, and name the setting",
  async (own, reason) => {
    const { start } = await peersCluster(2, false);
    await start(0, [0, 1]);
    await expect(start(1, [0, 1], own)).rejects.toThrow(reason);
  },
);
