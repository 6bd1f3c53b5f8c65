// Redis Cluster clients and standalone clients on a ring with --hash slot that grows. The tests
// share the ring, so it grows only once.
import { execFile, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Cluster, Redis } from "ioredis";
import { createCluster } from "redis";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { keySlot, SLOTS } from "../../../src/base/key-slot.ts";
import { SILENT } from "../../../src/base/logger.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { RawClient } from "../differential/raw-client.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { Pace } from "../helpers/pace.ts";
import { requireFound } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";
import { settled, stop } from "./peers-cluster.ts";

const host = "127.0.0.1";
const PYTHON = "/usr/bin/python3";
const KEYS = 300;
/** Only Linux routes all of 127.0.0.0/8 without configuration. */
const HAS_OTHER_HOSTS = process.platform === "linux";
const [routing, unrelated, listing] = ["127.0.0.2", "127.0.0.3", "127.0.0.4"];

const keysOf = (prefix: string, length = KEYS) =>
  Array.from({ length }, (_, n) => `${prefix}:${n}`);
const slotOf = (key: string) => keySlot(Buffer.from(key));
const stores = ({ served }: Node, key: string) => {
  const ring = served.node.ring!;
  return ring.replicasOf(Buffer.from(key)).local.includes(ring.topology.self);
};

async function open(node: Node, localAddress = host) {
  const client = await RawClient.connect({ host, port: node.address.port, localAddress });
  onTestFinished(() => client.close());
  return async (...words: string[]) => (await client.send([words]))[0]!;
}

/** Sends a command on a connection of its own. */
async function ask(node: Node, words: string[], localAddress = host): Promise<string> {
  const client = await RawClient.connect({ host, port: node.address.port, localAddress });
  const [reply] = await client.send([words]).finally(() => client.close());
  return reply!;
}

/** Returns the port for each slot. */
function portsIn(ranges: readonly (readonly [from: number, to: number, port: number])[]): number[] {
  const ports = new Array<number>(SLOTS).fill(0);
  for (const [from, to, port] of ranges) ports.fill(port, from, to + 1);
  return ports;
}

async function slotsAt(node: Node, localAddress = host): Promise<number[]> {
  const reply = await ask(node, ["CLUSTER", "SLOTS"], localAddress);
  const ranges = decodeReply(reply) as [number, number, [string, number]][];
  return portsIn(ranges.map(([from, to, [, port]]) => [from, to, port]));
}

const nodes: Node[] = [];
const nodeAt = (port: number) => nodes.find(({ address }) => address.port === port)!;
let addresses: string[];
/** The slots of the ring of three, as the host `routing` has fetched them. */
let before: number[];

const start = (index: number) =>
  createNode({
    data: false,
    listen: `${host}:0`,
    dynListen: addresses[index],
    strict: false,
    peers: addresses.filter((_, i) => i < 3 || i === index),
    hash: "slot",
    clusterEnabled: true,
    log: SILENT,
  });

async function untilAllKnown(): Promise<void> {
  await settled(nodes);
  const line = `nodes:${nodes.length}\r`;
  for (const node of nodes) {
    await until(async () => (await ask(node, ["CLUSTER", "INFO"])).includes(line));
  }
}

async function growToSix(): Promise<void> {
  while (nodes.length < 6) {
    nodes.push(await start(nodes.length));
    await untilAllKnown();
  }
}

beforeAll(async () => {
  addresses = (await freePorts(6)).map((port) => `${host}:${port}`);
  nodes.push(...(await Promise.all([0, 1, 2].map(start))));
  await untilAllKnown();
  if (!HAS_OTHER_HOSTS) return;
  before = await slotsAt(nodes[0]!, routing);
  await slotsAt(nodes[0]!, listing);
  await ask(nodes[1]!, ["SCAN", "0"], listing);
});
afterAll(() => stop(nodes));

/** Increments each of a client's keys once. Returns the replies, and the port for each key. */
type Round = () => Promise<{ replies: unknown[]; ports?: Record<string, number> }>;

const portsOf = (keys: readonly string[], portOf: (slot: number) => number) =>
  Object.fromEntries(keys.map((key) => [key, portOf(slotOf(key))]));

function ioredis(port: number, enableAutoPipelining: boolean): Round {
  const options = { slotsRefreshTimeout: 30_000, enableAutoPipelining };
  const client = new Cluster([{ host, port }], options);
  onTestFinished(() => client.disconnect());
  const keys = keysOf(`ioredis-${enableAutoPipelining}`);
  return async () => {
    // Most commands share a pipeline, and some arrive alone.
    const replies = await Promise.all(keys.slice(30).map((key) => client.incr(key)));
    for (const key of keys.slice(0, 30)) replies.push(await client.incr(key));
    return {
      replies,
      ports: portsOf(keys, (slot) => Number(client.slots[slot]![0]!.split(":")[1])),
    };
  };
}

async function nodeRedis(port: number): Promise<Round> {
  const client = createCluster({ rootNodes: [{ socket: { host, port } }] });
  await client.connect();
  onTestFinished(() => client.destroy());
  const keys = keysOf("node-redis");
  return async () => ({
    replies: await Promise.all(keys.map((key) => client.incr(key))),
    ports: portsOf(keys, (slot) => client.slots[slot]!.master.port),
  });
}

function redisPy(port: number): Round {
  const program = fileURLToPath(new URL("redis-py-counters.py", import.meta.url));
  const child = spawn(PYTHON, [program, `${port}`, `${KEYS}`], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return async () => {
    child.stdin.write("\n");
    return JSON.parse((await lines.next()).value);
  };
}

function standalone(port: number, keys: readonly string[]): Round {
  const client = new Redis({ host, port });
  onTestFinished(() => client.disconnect());
  return async () => ({ replies: await Promise.all(keys.map((key) => client.incr(key))) });
}

it("clients lose no write while the ring grows to six, and Cluster clients reach the new owners", async (context) => {
  const found = promisify(execFile)(PYTHON, ["-c", "import redis.cluster"]).catch(() => undefined);
  requireFound(context, (await found) && PYTHON, "redis-py is missing: apt install python3-redis");
  expect(nodes).toHaveLength(3);
  const { port } = nodes[0]!.address;
  const clients = Object.entries({
    ioredis: ioredis(port, false),
    "ioredis with automatic pipelines": ioredis(port, true),
    "node-redis": await nodeRedis(port),
    "redis-py": redisPy(port),
    ...Object.fromEntries(
      nodes.flatMap(({ address }, i) => [
        [`standalone ${i}`, standalone(address.port, keysOf(`plain${i}`, 60))],
        [`standalone ${i} with a hash tag`, standalone(address.port, keysOf(`{tag${i}}`, 60))],
      ]),
    ),
  }).map(([name, round]) => ({ name, round, count: 0, ports: {} as Record<string, number> }));
  const round = async (client: (typeof clients)[number]) => {
    const { replies, ports = {} } = await client.round();
    expect([...new Set(replies)], client.name).toEqual([++client.count]);
    client.ports = ports;
  };

  await Promise.all(clients.map(round));
  const pace = new Pace(400);
  let isGrowing = true;
  const growing = async () => {
    try {
      await growToSix();
    } finally {
      isGrowing = false;
    }
  };
  await Promise.all([
    pace.slowDuring(growing),
    ...clients.map(async (client) => {
      while (isGrowing) {
        await round(client);
        await pace.next();
      }
    }),
  ]);

  const outdated = () =>
    clients.filter(({ ports }) =>
      Object.entries(ports).some(([key, port]) => !stores(nodeAt(port), key)),
    );
  await until(
    async () => {
      await Promise.all(clients.map(round));
      return outdated().length === 0;
    },
    () => `these clients have an outdated map: ${outdated().map(({ name }) => name)}`,
  );
  await Promise.all(clients.map(round));
});

it.runIf(HAS_OTHER_HOSTS)(
  "a ring of six names replicas, and sends MOVED only to Cluster clients",
  async () => {
    await growToSix();

    const ports = await slotsAt(nodes[0]!);
    const keys = keysOf("key", 600);
    expect(keys.filter((key) => !stores(nodeAt(ports[slotOf(key)]!), key))).toEqual([]);
    for (const node of nodes) {
      expect(await slotsAt(node)).toEqual(ports);
      const share = ports.filter((port) => port === node.address.port).length;
      expect(share / (SLOTS / 6)).toBeCloseTo(1, 1);
      const send = await open(node);
      const shards = decodeReply(await send("CLUSTER", "SHARDS")) as [0, number[], 0, number[][]][];
      const inShards = shards.flatMap(([, slots, , [member]]) =>
        slots.flatMap((from, i) => (i % 2 ? [] : [[from, slots[i + 1]!, member![3]!] as const])),
      );
      expect(portsIn(inShards)).toEqual(ports);
      const lines = (decodeReply(await send("CLUSTER", "NODES")) as string).trim().split("\n");
      const inNodes = lines.flatMap((line) => {
        const port = Number(/:(\d+)@/.exec(line)![1]);
        const ranges = line.split(" ").slice(8);
        return ranges.map((range) => {
          const [from, to = from] = range.split("-").map(Number);
          return [from!, to!, port] as const;
        });
      });
      expect(portsIn(inNodes)).toEqual(ports);
    }

    // These are the keys that a client with the map of three members sends to one founder.
    const formerKeys = (node: Node) =>
      keys.filter((key) => before[slotOf(key)] === node.address.port);
    const founder = nodes
      .slice(0, 3)
      .find((node) => formerKeys(node).some((k) => !stores(node, k)))!;
    const lost = formerKeys(founder).find((key) => !stores(founder, key))!;
    const moved = `-MOVED ${slotOf(lost)} ${host}:${ports[slotOf(lost)]}\r\n`;
    const errorsFor = async (from: string, sent: readonly string[]) => {
      const send = await open(founder, from);
      const replies = [];
      for (const key of [...sent, ...sent]) replies.push(await send("SET", key, "v"));
      return replies.filter((reply) => reply !== "+OK\r\n");
    };
    expect(await errorsFor(routing, formerKeys(founder))).toContain(moved);
    expect(await errorsFor(unrelated, formerKeys(founder))).toEqual([]);
    expect(await errorsFor(listing, formerKeys(founder))).toEqual([]);
    expect(await errorsFor(routing, keys.slice(0, 100))).toEqual([]);
    expect(await errorsFor(routing, keysOf(`{${lost}}`, 100))).toEqual([]);

    const declared = await open(founder, unrelated);
    await declared("CLUSTER", "SLOTS");
    expect(await declared("GET", lost)).toBe(moved);
    expect(await declared("INCR", lost)).toBe(moved);
    expect(await declared("SET", keys.find((key) => stores(founder, key))!, "v")).toBe("+OK\r\n");

    const fetchers = await Promise.all(nodes.map((node) => open(node)));
    for (const send of fetchers) await send("CLUSTER", "SLOTS");

    // A strict database 1 does not change the slots, and its keys are not redirected by slot.
    const operator = await open(founder);
    expect(await operator("RINGLET", "MAKE-STRICT", "1")).not.toMatch(/^-/);
    expect(await slotsAt(founder)).toEqual(ports);
    expect(await declared("GET", lost)).toBe(moved);
    await operator("SELECT", "1");
    expect(await operator("INCR", lost)).toBe(":1\r\n");

    // With a strict database 0, the leader has all slots, and serves the keys of other replicas.
    await operator("SELECT", "0");
    expect(await operator("FLUSHDB")).toBe("+OK\r\n");
    expect(await operator("RINGLET", "MAKE-STRICT", "0")).not.toMatch(/^-/);
    await until(() => nodes.every(({ served }) => served.dispatcher.clustering.serving.isLed));
    const client = ioredis(founder.address.port, false);
    const { replies, ports: byKey } = await client();
    const led = Object.values(byKey!);
    expect([new Set(replies), new Set(led).size]).toEqual([new Set([1]), 1]);
    for (const [i, send] of fetchers.entries()) {
      const toLeader = `-MOVED ${slotOf(lost)} ${host}:${led[0]}\r\n`;
      expect(await send("INCR", lost)).toBe(nodes[i] === nodeAt(led[0]!) ? ":1\r\n" : toLeader);
    }
    expect(await errorsFor(routing, formerKeys(founder))).toEqual([]);
  },
);
