// Two strict shards of three members each, as Redis Cluster clients see them.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { Cluster as IoCluster } from "ioredis";
import { createCluster } from "redis";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import type { Cluster, ClusterMember } from "../helpers/cluster-harness.ts";
import { requireProgram } from "../helpers/programs.ts";
import {
  asClusterClient,
  HIGH,
  LOW,
  leaderOf,
  slotOf,
  slotsAt,
  startSharded,
} from "./sharded-cluster.ts";

const HOST = "127.0.0.1";
const OK = "+OK\r\n";
const ignore = () => {};

let cluster: Cluster;
/** The leaders of the lower and of the upper half of the slots. */
let low: ClusterMember;
let high: ClusterMember;
beforeAll(async () => {
  cluster = await startSharded({ processes: [], keep: true });
  [low, high] = [await leaderOf(cluster, LOW), await leaderOf(cluster, HIGH)];
});
afterAll(() => cluster.stop());

const membersOf = (shard: number) => cluster.members.filter((_, index) => index % 2 === shard);
const nodes = () => cluster.members.map(({ port }) => ({ host: HOST, port }));
const movedTo = ({ port }: ClusterMember, key: string) =>
  `-MOVED ${slotOf(key)} ${HOST}:${port}\r\n`;

it("every member reports the same slots, with the leader of each shard first", async () => {
  for (const member of cluster.members) {
    const portsOf = (shard: number, leader: ClusterMember) =>
      [leader, ...membersOf(shard).filter((one) => one !== leader)].map(({ port }) => port);
    await expect
      .poll(() => slotsAt(member))
      .toEqual([
        { from: 0, to: 8191, ports: portsOf(0, low) },
        { from: 8192, to: 16383, ports: portsOf(1, high) },
      ]);
  }
});

it("CLUSTER NODES, SHARDS and INFO and ROLE describe each shard", async () => {
  const [lines, shards, info, role] = (
    await low.send(["CLUSTER", "NODES"], ["CLUSTER", "SHARDS"], ["CLUSTER", "INFO"], ["ROLE"])
  ).map(decodeReply) as [string, unknown[][], string, unknown[][]];
  const rows = lines
    .trim()
    .split("\n")
    .map((line) => line.split(" "));
  const rowOf = ({ port }: ClusterMember) => rows.find((row) => row[1]!.includes(`:${port}@`))!;
  for (const [shard, leader] of [low, high].entries()) {
    expect(rowOf(leader)[8]).toBe(["0-8191", "8192-16383"][shard]);
    for (const member of membersOf(shard)) {
      expect(rowOf(member)[3]).toBe(member === leader ? "-" : rowOf(leader)[0]);
    }
  }
  expect(shards.map(([, slots, , members]) => [slots, (members as unknown[]).length])).toEqual([
    [[0, 8191], 3],
    [[8192, 16383], 3],
  ]);
  expect(info).toMatch(/cluster_state:ok.*cluster_known_nodes:6\r\ncluster_size:2/s);
  expect(role[2]).toHaveLength(2);
});

it("a command on a slot of another shard gets MOVED, and the rest of the pipeline runs", async () => {
  const [here, there] = [`${LOW}pipeline`, `${HIGH}pipeline`];
  const moved = movedTo(high, there);
  expect(
    await asClusterClient(
      low,
      ["INCR", here],
      ["INCR", there],
      ["GET", there],
      ["BLPOP", there, 0],
      ["WATCH", there],
      ["EVAL", "return 1", 1, there],
      ["OBJECT", "ENCODING", there],
      ["INCR", here],
    ),
  ).toEqual([":1\r\n", moved, moved, moved, moved, moved, moved, ":2\r\n"]);
  expect(await asClusterClient(high, ["EXISTS", there])).toEqual([":0\r\n"]);
});

it("a follower redirects to its leader, and serves reads after READONLY", async () => {
  const follower = membersOf(0).find((member) => member !== low)!;
  expect(await asClusterClient(follower, ["GET", LOW])).toEqual([movedTo(low, LOW)]);
  expect(await follower.send(["READONLY"], ["GET", LOW], ["GET", HIGH])).toEqual([
    OK,
    "$-1\r\n",
    movedTo(high, HIGH),
  ]);
});

it("ioredis spreads keys over the shards, DBSIZE and KEYS cover one shard, and FLUSHALL all", async () => {
  const client = new IoCluster(nodes());
  client.on("error", ignore);
  onTestFinished(() => client.disconnect());
  await client.ping();
  const masters = client.nodes("master");
  await Promise.all(masters.map((master) => master.flushall()));
  const keys = Array.from({ length: 100 }, (_, index) => `key${index}`);
  await Promise.all(keys.map((key) => client.set(key, key)));
  const ofShards = await Promise.all(masters.map((master) => master.keys("*")));
  expect(ofShards.flat().sort()).toEqual(keys.toSorted());
  const sizes = () => Promise.all(masters.map((master) => master.dbsize()));
  expect(await sizes()).toEqual(ofShards.map(({ length }) => length));
  await masters[0]!.flushall();
  expect(await sizes()).toEqual([0, 0]);
});

it("node-redis runs transactions, scripts and blocking commands on both shards", async () => {
  const client = createCluster({ rootNodes: nodes().map((socket) => ({ socket })) });
  client.on("error", ignore);
  await client.connect();
  onTestFinished(() => client.destroy());
  for (const tag of [LOW, HIGH]) {
    const [list, count] = [`${tag}list`, `${tag}count`];
    expect(await client.multi().rPush(list, "job").incr(count).exec()).toEqual([1, 1]);
    expect(await client.blPop(list, 1)).toEqual({ key: list, element: "job" });
    const script = "return redis.call('incr', KEYS[1] .. 'count')";
    expect(await client.eval(script, { keys: [tag] })).toBe(2);
  }
});

it("redis-cli -c follows the redirects", async (context) => {
  requireProgram(context, "redis-cli");
  const run = async (...words: string[]) =>
    (await promisify(execFile)("redis-cli", ["-c", "-p", String(low.port), ...words])).stdout;
  expect(await run("SET", `${HIGH}cli`, "1")).toBe("OK\n");
  expect(await asClusterClient(high, ["GET", `${HIGH}cli`])).toEqual(["$1\r\n1\r\n"]);
});

it("the leaders are in different racks, and INFO and the metrics name their shards", async () => {
  expect([low, high]).toEqual([cluster.members[0], cluster.members[3]]);
  expect((await high.send(["INFO", "cluster"]))[0]).toContain(
    "strict_shards:2\r\nstrict_shard:1\r\nstrict_shard_slots:8192-16383\r\n",
  );
  expect(await high.page("/metrics")).toMatch(/ringlet_strict_leads\{[^}]*group="1"[^}]*\} 1/);
});
