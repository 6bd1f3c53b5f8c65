// With --cluster-enabled, clients that send a command to all masters get each key and subscriber
// once.
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Cluster as IoCluster, Redis } from "ioredis";
import { createCluster } from "redis";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { type Cluster, places } from "../helpers/cluster-harness.ts";
import { requireFound, requireProgram } from "../helpers/programs.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { startInProcess } from "./in-process.ts";

const host = "127.0.0.1";
const run = promisify(execFile);
const KEYS = Array.from({ length: 100 }, (_, index) => `key:${index}`).sort();
const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_safe_quorum"];
const sum = (numbers: readonly number[]) => numbers.reduce((total, one) => total + one, 0);

type Slots = [from: number, to: number, ...nodes: [host: string, port: number][]][];

function connect(port: number): Redis {
  const client = new Redis({ host, port });
  onTestFinished(() => client.disconnect());
  return client;
}

async function whenAllAreKnown(cluster: Cluster): Promise<void> {
  await cluster.ready();
  for (const member of cluster.members) {
    await until(async () => (await member.send(["CLUSTER", "INFO"]))[0]!.includes("known_nodes:3"));
  }
}

describe.each([
  { kind: "a ring", flags: QUORUM, masters: 3 },
  { kind: "strict databases", flags: ["--strict", "all", "--group-election", "2000"], masters: 1 },
])("--cluster-enabled in $kind", ({ flags, masters }) => {
  let cluster: Cluster;
  let port: number;
  beforeAll(async () => {
    const all = [...flags, "--cluster-enabled", "yes"];
    cluster = await startInProcess({ places: places(3), flags: all, keep: true });
    await whenAllAreKnown(cluster);
    port = cluster.members[0]!.port;
    await cluster.members[0]!.send(...KEYS.map((key) => ["SET", key, 1]));
    for (const member of cluster.members) {
      await until(async () => (await member.send(["SELECT", 0], ["DBSIZE"]))[1] === ":100\r\n");
    }
  });
  afterAll(() => cluster.stop());

  async function ioredis(): Promise<IoCluster> {
    const client = new IoCluster([{ host, port }], { slotsRefreshTimeout: 30_000 });
    onTestFinished(() => client.disconnect());
    await client.ping();
    return client;
  }

  it("gives each member one role in SLOTS, SHARDS, NODES, ROLE, INFO and HELLO", async () => {
    for (const member of cluster.members) {
      const client = connect(member.port);
      const slots = (await client.call("CLUSTER", "SLOTS")) as Slots;
      const places = slots.flatMap(([, , ...nodes]) => nodes.map(([, port], at) => ({ port, at })));
      expect(places).toHaveLength(3);
      expect(slots).toHaveLength(masters);
      const isMaster = places.find(({ port }) => port === member.port)!.at === 0;
      const [old, modern] = isMaster ? ["master", "master"] : ["slave", "replica"];
      const [shards, nodes, role, info, hello, config] = await member.send(
        ...[["CLUSTER", "SHARDS"], ["CLUSTER", "NODES"], ["ROLE"], ["INFO"], ["HELLO"]],
        ["CONFIG", "GET", "cluster-enabled"],
      );
      const roles = [...shards!.matchAll(/\nport\r\n:(\d+)\r.*?\nrole\r\n\$\d+\r\n(\w+)/gs)];
      expect(roles.filter(([, at]) => at === `${member.port}`).map((m) => m[2])).toEqual([modern]);
      expect(nodes).toContain(` myself,${old} `);
      expect(role!.split("\r\n")[2]).toBe(old);
      expect(info).toMatch(new RegExp(`redis_mode:cluster.*\nrole:${old}.*cluster_enabled:1`, "s"));
      expect(hello).toMatch(new RegExp(`\ncluster\r.*\nrole\r\n\\$\\d\r\n${modern}\r`, "s"));
      expect(config).toContain("yes");
    }
  });

  it("shows ioredis each key at the master of its slot", async () => {
    const client = await ioredis();
    const found: string[] = [];
    const inInfo: number[] = [];
    for (const node of client.nodes("master")) {
      const keys = (await node.keys("*")).sort();
      expect((await node.scanStream({ count: 7 }).toArray()).flat().sort()).toEqual(keys);
      expect(await node.dbsize()).toBe(keys.length);
      for (let draw = 0; draw < 10; draw++) expect(keys).toContain(await node.randomkey());
      for (const key of keys) {
        const slot = await node.cluster("KEYSLOT", key);
        expect(client.slots[slot]![0]).toBe(`${host}:${node.options.port}`);
      }
      found.push(...keys);
      inInfo.push(Number(/db0:keys=(\d+)/.exec(await node.info("keyspace"))![1]));
    }
    expect(found.sort()).toEqual(KEYS);
    expect(sum(inInfo)).toBe(KEYS.length);
  });

  it("counts each subscriber at one member, and all of them in the reply to PUBLISH", async () => {
    const subscriber = connect(port);
    await subscriber.subscribe("news");
    await subscriber.psubscribe("n*");
    await subscriber.ssubscribe("shard");
    const nodes = (await ioredis()).nodes();
    for (const node of nodes) await until(async () => (await node.spublish("shard", "x")) === 1);
    const everywhere = async (...words: string[]) =>
      (await Promise.all(nodes.map((node) => node.call("PUBSUB", ...words)))).flat();
    const counts = async (...words: string[]) =>
      (await everywhere(...words)).filter((item) => typeof item === "number").sort();
    expect(await counts("NUMSUB", "news")).toEqual([0, 0, 1]);
    expect(await counts("SHARDNUMSUB", "shard")).toEqual([0, 0, 1]);
    expect(await counts("NUMPAT")).toEqual([0, 0, 1]);
    expect(await everywhere("CHANNELS")).toEqual(["news"]);
    expect(await everywhere("SHARDCHANNELS")).toEqual(["shard"]);
    for (const node of nodes) expect(await node.publish("news", "x")).toBe(2);
  });

  it("works with the scripts, locks and scans of redis-py", async (context) => {
    const python = await run("/usr/bin/python3", ["-c", "import redis.cluster"]).then(
      () => "/usr/bin/python3",
      () => undefined,
    );
    const program = fileURLToPath(new URL("redis-py-cluster.py", import.meta.url));
    const found = requireFound(context, python, "redis-py is missing: apt install python3-redis");
    const { stdout } = await run(found, [program, String(port)]);
    expect(JSON.parse(stdout)).toEqual({ masters, size: 100, keys: KEYS, scanned: KEYS });
  });

  it("passes redis-cli --cluster check", async (context) => {
    const cli = requireProgram(context, "redis-cli");
    const { stdout } = await run(cli, ["--cluster", "check", `${host}:${port}`]);
    expect(stdout).toContain(`100 keys in ${masters} masters`);
    expect(stdout).toMatch(/All nodes agree about slots.*All 16384 slots covered/s);
  });

  it("exports all keys from one member", async () => {
    const folder = mkdtempSync(join(tmpdir(), "ringlet-share-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, "all.rdb");
    const { stdout } = await runInProcess([
      "snapshot",
      "export",
      file,
      "--node",
      `${host}:${port}`,
    ]);
    expect(stdout).toContain("exported 100 keys");
  });

  it("serves the commands that node-redis sends to all masters", async () => {
    const client = createCluster({ rootNodes: [{ socket: { host, port } }] });
    await client.connect();
    onTestFinished(() => client.destroy());
    expect(await client.dbSize()).toBe(100);
    expect((await client.keys("*")).sort()).toEqual(KEYS);
    expect(KEYS).toContain(await client.randomKey());
    const digest = await client.scriptLoad("return redis.call('EXISTS', KEYS[1])");
    expect(await client.scriptExists([digest])).toEqual([1]);
    for (const key of KEYS.slice(0, 9))
      expect(await client.evalSha(digest, { keys: [key] })).toBe(1);
    await client.scriptFlush();
    expect(await client.scriptExists([digest])).toEqual([0]);
    await client.set("written", 1);
    expect(await client.wait(2, 30_000)).toBe(2);
    await client.flushAll();
    expect(await client.dbSize()).toBe(0);
    expect(await client.randomKey()).toBeNull();
  });
});

it("with only --answer-as any, each member of a ring has one role, and answers for all", async () => {
  const cluster = await startInProcess({
    places: places(3),
    flags: [...QUORUM, "--answer-as", "any"],
  });
  await whenAllAreKnown(cluster);
  const clients = cluster.members.map(({ port }) => connect(port));
  await connect(cluster.members[0]!.port).subscribe("news");
  await clients[0]!.mset(KEYS.flatMap((key) => [key, 1]));
  await cluster.equal();
  for (const client of clients) {
    const slots = (await client.call("CLUSTER", "SLOTS")) as Slots;
    expect(slots.map(([, , ...nodes]) => nodes.map(([, port]) => port)).sort()).toEqual(
      cluster.members.map(({ port }) => [port]).sort(),
    );
    expect(await client.info()).toMatch(/redis_mode:standalone.*cluster_enabled:0.*keys=100,/s);
    expect(await client.dbsize()).toBe(100);
    await until(async () => (await client.pubsub("NUMSUB", "news"))[1] === 1);
  }
});

it("a standalone node with the flag is a cluster of one master", async () => {
  const node = await createNode({ listen: { host, port: 0 }, clusterEnabled: true });
  onTestFinished(() => node.close());
  const client = new IoCluster([node.address], { slotsRefreshTimeout: 30_000 });
  onTestFinished(() => client.disconnect());
  await client.set("key", 1);
  expect(await Promise.all(client.nodes("master").map((one) => one.dbsize()))).toEqual([1]);
});
