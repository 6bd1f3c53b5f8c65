// Tests Socket.IO servers that communicate through a cluster, using the Socket.IO Redis adapter.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { createAdapter, createShardedAdapter } from "@socket.io/redis-adapter";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { Server } from "socket.io";
import { io } from "socket.io-client";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { until } from "../helpers/until.ts";
import { startNodes } from "../strict/targets.ts";

const HOST = "127.0.0.1";

const clusters: Record<"ring" | "strict", Node[]> = { ring: [], strict: [] };
beforeAll(async () => {
  clusters.ring = await startNodes(2, {});
  clusters.strict = await startNodes(2, { strict: "all" });
});
afterAll(() => Promise.all([...clusters.ring, ...clusters.strict].map((node) => node.close())));

const viaIoredis = async ({ address: { port } }: Node) => {
  const client = new Redis(port, HOST);
  onTestFinished(() => client.disconnect());
  return client;
};

const viaNodeRedis = async ({ address: { port } }: Node) => {
  const client = createClient({ socket: { host: HOST, port } });
  onTestFinished(() => client.close());
  return await client.connect();
};

it.each([
  ["ring", "ioredis", createAdapter, viaIoredis],
  ["ring", "node-redis and shard channels", createShardedAdapter, viaNodeRedis],
  ["strict", "ioredis", createAdapter, viaIoredis],
  ["strict", "node-redis and shard channels", createShardedAdapter, viaNodeRedis],
] as const)("%s: two servers exchange events with %s", async (mode, _, makeAdapter, connect) => {
  const servers: Server[] = [];
  const heard: string[] = [];
  for (const [i, member] of clusters[mode].entries()) {
    const http = createServer().listen(0, HOST);
    await once(http, "listening");
    const [publisher, subscriber] = [await connect(member), await connect(member)];
    const server = new Server(http, { adapter: makeAdapter(publisher, subscriber) });
    server.on("connection", (socket) => socket.join("room"));
    servers.push(server);
    const { port } = http.address() as AddressInfo;
    const client = io(`http://${HOST}:${port}`, { transports: ["websocket"] });
    onTestFinished(async () => {
      client.close();
      await server.close();
    });
    client.on("news", (text: string) => heard.push(`${i}: ${text}`));
  }
  const [one, two] = servers as [Server, Server];
  await until(async () => (await one.of("/").adapter.serverCount()) === 2);
  await until(async () => (await one.in("room").fetchSockets()).length === 2);
  one.to("room").emit("news", "from one");
  two.to("room").emit("news", "from two");
  await until(() => heard.length >= 4);
  expect(heard.sort()).toEqual(["0: from one", "0: from two", "1: from one", "1: from two"]);
});
