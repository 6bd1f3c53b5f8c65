/**
 * Tests in each mode that clients that do not read delay no other client, and that the memory for
 * them stays near --in-flight-budget.
 */

import { once } from "node:events";
import { connect as connectSocket, type Socket } from "node:net";
import { Redis } from "ioredis";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { WebSocket } from "ws";
import { TurnBudget } from "../../../src/base/turn-budget.ts";
import { createNode } from "../../../src/runtime/node/create-any-node.ts";
import { joinCluster } from "../../../src/runtime/node/instance/join-cluster.ts";
import { unfriendlyBytes, unfriendlyText } from "../../unfriendly-data.ts";
import { startInProcess } from "../cluster/in-process.ts";
import { freePorts, places } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { serveInProcess } from "../helpers/in-process.ts";
import { useMode } from "../helpers/modes.ts";
import { proxyFlags, RestartableServer } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { clientOf } from "../proxy-mode/backend-client.ts";
import { HIGH, LOW, startSharded } from "../shards/sharded-cluster.ts";

const HOST = "127.0.0.1";
const MIB = 1024 * 1024;
const BUDGET_BYTES = 16 * MIB;
/** No client is disconnected for this reason during a test. */
const STALLED_MS = 600_000;
const LARGE = `${HIGH}large`;
/** The socket buffers of the OS take about half of it. */
const LARGE_BYTES = 8 * MIB;
const LARGE_VALUE = unfriendlyBytes(LARGE, LARGE_BYTES);
const MESSAGE = unfriendlyBytes("message", 200_000);

async function open(port: number): Promise<Socket> {
  const socket = connectSocket(port, HOST).on("error", () => {});
  onTestFinished(() => void socket.destroy());
  await once(socket, "connect");
  return socket;
}

/** Sends a request, and reads nothing after the first reply. */
async function stall(port: number, request: string): Promise<Socket> {
  const socket = await open(port);
  socket.write(request);
  await once(socket, "data");
  return socket.pause();
}

const times = <T>(count: number, make: (index: number) => Promise<T>) =>
  Promise.all(Array.from({ length: count }, (_, index) => make(index)));

const numberOf = async (client: Redis, name: string) =>
  Number(new RegExp(`${name}:(\\d+)`).exec(await client.info("all"))![1]);

async function expectSmallCommands(client: Redis): Promise<void> {
  const [key, hash] = [`${HIGH}key`, `${HIGH}hash`];
  await client.del(key, hash);
  expect(await client.incr(key)).toBe(1);
  expect(await client.get(key)).toBe("1");
  expect(await client.hset(hash, "f", "v")).toBe(1);
  expect(await client.hgetall(hash)).toEqual({ f: "v" });
  expect(await client.multi().get(key).exec()).toEqual([[null, "1"]]);
  expect(await client.strlen(LARGE)).toBe(LARGE_BYTES);
}

/** Has many clients ask for the large value at once, and read it only after the other commands. */
async function expectSlowReaders(client: Redis, readers: number, mostBytes: number): Promise<void> {
  await client.set(LARGE, LARGE_VALUE);
  const sockets = await times(readers, () => open(client.options.port!));
  for (const socket of sockets) socket.write(`*2\r\n$3\r\nGET\r\n$${LARGE.length}\r\n${LARGE}\r\n`);
  await until(async () => (await numberOf(client, "mem_clients_normal")) > BUDGET_BYTES);
  await expectSmallCommands(client);
  expect(await numberOf(client, "mem_clients_normal")).toBeLessThan(mostBytes);
  for (const socket of sockets.splice(4)) socket.destroy();
  for (const socket of sockets) socket.resume();
  const replyBytes = `$${LARGE_BYTES}\r\n\r\n`.length + LARGE_BYTES;
  await until(() => sockets.every(({ bytesRead }) => bytesRead === replyBytes));
}

describe.each(["strict", "ring"] as const)("at a %s member,", (mode) => {
  const connect = useMode(mode, {
    answerAs: "any",
    inFlightBudget: BUDGET_BYTES,
    stalledRequestMs: STALLED_MS,
  });

  it.each(mode === "ring" ? ["master"] : ["master", "slave"])(
    "slow readers of a large value wait for each other, and delay no small command (%s)",
    async (role) => {
      const clients = [0, 1, 2].map(connect);
      const roles = await Promise.all(clients.map((client) => client.role()));
      const client = clients[roles.findIndex(([name]) => name === role)]!;
      await expectSlowReaders(client, 30, BUDGET_BYTES + 5 * LARGE_BYTES);
    },
  );
});

it("slow readers of a large value in another shard delay no small command", async () => {
  const cluster = await startSharded({
    places: places(1, 2),
    flags: ["--in-flight-budget", `${8 * BUDGET_BYTES}`, "--stalled-request-ms", `${STALLED_MS}`],
    processes: [],
  });
  const client = new Redis({ host: HOST, port: cluster.members[0]!.port });
  onTestFinished(() => client.disconnect());
  await expectSlowReaders(client, 60, 8 * BUDGET_BYTES + 5 * LARGE_BYTES);
});

it("a burst of reads of a large value on another member does not precede a small read", async () => {
  const cluster = await startInProcess({
    places: places(1, 2),
    flags: ["--hash", "slot"],
    processes: [],
  });
  await cluster.ready();
  // The second member stores both keys.
  const [port, key] = [cluster.members[0]!.port, `${LOW}small`];
  const large = `${LOW}large`;
  const client = new Redis({ host: HOST, port });
  onTestFinished(() => client.disconnect());
  await client.set(large, LARGE_VALUE);
  await client.set(key, "1");
  const sockets = await times(20, () => stall(port, "PING\r\n"));
  for (const socket of sockets) {
    socket.resume().write(`*2\r\n$3\r\nGET\r\n$${large.length}\r\n${large}\r\n`);
  }
  expect(await client.get(key)).toBe("1");
  const answered = () => sockets.filter(({ bytesRead }) => bytesRead > "+PONG\r\n".length).length;
  expect(answered()).toBeLessThanOrEqual(2);
  await until(() => answered() === sockets.length);
});

it("long HTTP replies from another shard arrive intact", async () => {
  const webPorts = await freePorts(2);
  const cluster = await startSharded({
    places: places(1, 2),
    flagsOf: (index) => ["--web-listen", `${HOST}:${webPorts[index]}`],
    processes: [],
  });
  const client = new Redis({ host: HOST, port: cluster.members[0]!.port });
  onTestFinished(() => client.disconnect());
  const value = unfriendlyText(LARGE, MIB + 1);
  await client.set(LARGE, value);
  const expected = Buffer.from(JSON.stringify({ result: value }));
  const url = `http://${HOST}:${webPorts[0]}/get/${encodeURIComponent(LARGE)}`;
  // Later replies reuse the buffers of earlier ones, which are overwritten when they are returned.
  const results = await times(8, async () =>
    expected.equals(Buffer.from(await (await fetch(url)).arrayBuffer())),
  );
  expect(results).not.toContain(false);
});

it("a standby and its owner relay long replies in turns", async () => {
  const [ownerPort, standbyPort] = await freePorts(2);
  const shared = { secret: "a secret of the test cluster", replicas: 1, bootstrap: false };
  const discover = [`${HOST}:${ownerPort}`];
  const start = async (options: object) => {
    const instance = await joinCluster(orInMemory({ ...shared, discover, ...options }));
    onTestFinished(() => instance.close({ timeoutMs: 0 }).catch(() => {}));
    await instance.ready();
    return instance;
  };
  const owner = await start({ dynListen: discover[0], bootstrap: { claim: () => true } });
  const standby = await start({ dynListen: `${HOST}:${standbyPort}`, listen: `${HOST}:0` });
  const valueBytes = 4 * MIB;
  const value = LARGE_VALUE.subarray(0, valueBytes);
  await owner.execute(["SET", LARGE, value]);
  const spend = vi.spyOn(TurnBudget.prototype, "spend");
  const client = new Redis(standby.address!);
  onTestFinished(() => client.disconnect());
  expect((await client.getBuffer(LARGE))!.equals(value)).toBe(true);
  const spent = new Map<unknown, number>();
  for (const [index, budget] of spend.mock.contexts.entries())
    spent.set(budget, (spent.get(budget) ?? 0) + spend.mock.calls[index]![0]);
  // The owner counts what it sends, and the standby what it reads.
  expect([...spent.values()].filter((bytes) => bytes > valueBytes / 2)).toHaveLength(2);
});

it("in proxy mode, slow readers of a large value wait before their commands reach the backend", async (context) => {
  const server = await RestartableServer.redis(context);
  const limits = ["--in-flight-budget", `${BUDGET_BYTES}`, "--stalled-request-ms", `${STALLED_MS}`];
  const flags = [...(await proxyFlags(server, 0, [])), ...limits];
  const client = clientOf(await serveInProcess({ flags }));
  await client.set(LARGE, LARGE_VALUE);
  const sockets = await times(40, () => open(client.options.port!));
  for (const socket of sockets) socket.write(`*2\r\n$3\r\nGET\r\n$${LARGE.length}\r\n${LARGE}\r\n`);
  const gets = async () =>
    Number(/cmdstat_get:calls=(\d+)/.exec(await client.info("commandstats"))?.[1] ?? 0);
  await until(async () => (await gets()) >= 4);
  await expectSmallCommands(client);
  expect(await gets()).toBeLessThan(15);
  for (const socket of sockets.splice(0, 36)) socket.destroy();
  for (const socket of sockets) socket.resume();
  const replyBytes = `$${LARGE_BYTES}\r\n\r\n`.length + LARGE_BYTES;
  await until(() => sockets.every(({ bytesRead }) => bytesRead === replyBytes));
});

describe("at a standalone node,", () => {
  let node: Awaited<ReturnType<typeof createNode>>;
  let client: Redis;
  beforeAll(async () => {
    node = await createNode({
      listen: `${HOST}:0`,
      webListen: `${HOST}:0`,
      statsListen: `${HOST}:0`,
      inFlightBudget: BUDGET_BYTES,
      stalledRequestMs: STALLED_MS,
    });
    client = new Redis(node.address);
    await client.set(LARGE, unfriendlyText(LARGE, LARGE_BYTES));
  });
  afterAll(() => {
    client.disconnect();
    return node.close();
  });
  const request = (path: string) => `GET ${path} HTTP/1.1\r\nHost: ${HOST}\r\n\r\n`;

  it("stalled sockets, WebSockets and event streams share messages, and can catch up", async () => {
    const webPort = node.webAddress!.port;
    const sockets = [
      ...(await times(2, () => stall(node.address.port, "SUBSCRIBE news\r\n"))),
      ...(await times(2, () => stall(webPort, request("/subscribe/news")))),
    ];
    const webSockets = await times(2, async () => {
      const socket = new WebSocket(`ws://${HOST}:${webPort}`);
      onTestFinished(() => socket.terminate());
      await once(socket, "open");
      socket.send(Buffer.from("SUBSCRIBE news\r\n"));
      await once(socket, "message");
      socket.pause();
      return socket;
    });
    // Six copies would exceed the budget.
    for (let left = 50; left > 0; left--) await client.publish("news", MESSAGE);
    expect(await client.publish("news", "the last")).toBe(6);
    expect(await numberOf(client, "mem_clients_normal")).toBeLessThan(BUDGET_BYTES);
    await expectSmallCommands(client);
    const received = [...sockets, ...webSockets].map((socket) => {
      const seen = { bytes: 0, tail: "" };
      socket.on(socket instanceof WebSocket ? "message" : "data", (bytes: Buffer) => {
        seen.bytes += bytes.length;
        seen.tail = (seen.tail + bytes.subarray(-30).toString()).slice(-30);
      });
      socket.resume();
      return seen;
    });
    await until(() => received.every(({ tail }) => tail.includes("the last")));
    for (const { bytes } of received) expect(bytes).toBeGreaterThan(50 * MESSAGE.length);
  });

  it("unread HTTP responses count against the budget, and are discarded at the timeout", async () => {
    const path = `/get/${encodeURIComponent(LARGE)}`;
    const sockets = await times(6, () => open(node.webAddress!.port));
    for (const socket of sockets) socket.write(request(path));
    await until(async () => (await numberOf(client, "mem_clients_normal")) > BUDGET_BYTES);
    await expectSmallCommands(client);
    await client.config("SET", "stalled-request-ms", 100);
    await until(async () => (await numberOf(client, "evicted_clients")) !== 0);
    const metrics = await fetch(`http://${HOST}:${node.statsAddress!.port}/metrics`);
    expect(await metrics.text()).toMatch(
      /ringlet_clients_disconnected_total\{limit="budget"\} [1-9]/,
    );
    await client.config("SET", "stalled-request-ms", STALLED_MS);
    const closed = Promise.race(sockets.map((socket) => once(socket, "close")));
    for (const socket of sockets) socket.resume();
    await closed;
    const response = await fetch(`http://${HOST}:${node.webAddress!.port}${path}`);
    expect((await response.text()).length).toBeGreaterThan(LARGE_BYTES);
    await until(async () => (await numberOf(client, "mem_clients_normal")) < MIB);
  });
});
