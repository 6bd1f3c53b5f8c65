/**
 * Tests nodes together with another gossip JSON engine. Values replicate both ways, and each side
 * answers the other.
 */
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { createServer } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import {
  type CreateNodeOptions,
  createNode,
  type Node,
} from "../../../src/runtime/node/exports.ts";
import { type EngineConfig, TcpClusterNode } from "../../reference/tcp-cluster-node.ts";
import { startNode } from "../helpers/harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { until } from "../helpers/until.ts";

const free = { host: "127.0.0.1", port: 0 };

async function engine(nodeId: string, config: Partial<EngineConfig> = {}): Promise<TcpClusterNode> {
  const node = await TcpClusterNode.start({ nodeId, ...config });
  onTestFinished(() => node.shutdown());
  return node;
}

async function ringlet(options: CreateNodeOptions = {}): Promise<Node> {
  const node = (await createNode(
    orInMemory({ listen: free, gossipJsonListen: free, ...options }),
  )) as Node;
  onTestFinished(() => node.close());
  return node;
}

it("pings gossip peers and sends them its values, again if they restart without them", async () => {
  const first = await engine("engine-1");
  const node = await ringlet({ gossipJsonPeers: first.address, mapName: "node-1" });
  node.map.set("foo", 42);
  await until(() => first.get("foo") === 42n);
  expect(first.received).toContainEqual([
    "Gossip",
    { sender_id: "node-1", key: "foo", value: 42n, version: 1n },
  ]);
  await until(() => first.countOf("Ping") >= 3);
  await until(() => node.map.peers()[0]?.state === "up");
  expect(node.map.peers()).toEqual([
    {
      address: first.address,
      name: "engine-1",
      state: "up",
      error: undefined,
      pending: 0,
      refused: 0,
    },
  ]);

  // One that is added while the node runs gets what was there before.
  const second = await engine("engine-2");
  node.map.addPeer(second.address);
  node.map.addPeer({ port: second.port });
  expect(node.map.peers()).toHaveLength(2);
  await until(() => second.get("foo") === 42n);
  node.map.set("foo", 43);
  await until(() => first.get("foo") === 43n && second.get("foo") === 43n);

  const { port } = second;
  await second.shutdown();
  const again = await engine("engine-2", { port });
  await until(() => again.get("foo") === 43n);

  expect(node.map.removePeer(again.address)).toBe(true);
  expect(node.map.removePeer(again.address)).toBe(false);
  node.map.set("foo", 44);
  await until(() => first.get("foo") === 44n);
  expect(again.get("foo")).toBe(43n);

  // An operator changes who is told, too, and nothing where one of them is no address.
  await node.execute(["CONFIG", "SET", "gossip-json-peers", again.address]);
  expect(node.map.peers().map(({ address }) => address)).toEqual([again.address]);
  await until(() => again.get("foo") === 44n);
  await expect(node.execute(["CONFIG", "SET", "gossip-json-peers", "nowhere"])).rejects.toThrow(
    /not an address/,
  );
  expect(node.map.peers()).toHaveLength(1);
});

it("two gossip peers that know only the node converge", async () => {
  const node = await ringlet();
  const engines = await Promise.all(["a", "b"].map((name) => engine(name)));
  for (const one of engines) {
    one.addPeer(node.gossipJsonAddress!.port);
    node.map.addPeer(one.address);
  }
  const [a, b] = engines;
  a!.set("from a", 1n);
  b!.set("from b", (1n << 64n) - 1n);
  await until(() => b!.get("from a") === 1n && a!.get("from b") === (1n << 64n) - 1n);
  a!.setWithVersion("both", 5n, 1n);
  b!.setWithVersion("both", 6n, 1000n);
  await until(() => a!.get("both") === 6n && node.map.get("both") === 6n);
  // The node's own write wins over all values that it has received.
  node.map.set("both", 7);
  await until(() => a!.get("both") === 7n && b!.get("both") === 7n);
});

it("accepts timestamps in any unit as versions, and reports the sender of a refused entry", async () => {
  const node = await ringlet({ statsListen: free });
  const program = await engine("clock");
  program.addPeer(node.gossipJsonAddress!.port);
  const now = BigInt(Date.now());
  program.setWithVersion("s", 1n, now / 1000n);
  program.setWithVersion("ms", 2n, now);
  program.setWithVersion("us", 3n, now * 1000n);
  program.setWithVersion("ns", 4n, now * 1_000_000n);
  program.setWithVersion("far", 5n, (1n << 64n) - 1n);
  await until(() => ["s", "ms", "us", "ns"].every((key) => node.map.get(key) !== undefined));
  await until(() => node.map.refused().length > 0);
  expect(node.map.get("far")).toBeUndefined();
  const refusal = { sender: "clock", reason: "version-ahead", key: "far" };
  expect(node.map.refused()).toEqual([expect.objectContaining(refusal)]);
  const { host, port } = node.statsAddress!;
  const page = (await (await fetch(`http://${host}:${port}/map`)).json()) as { refused: unknown };
  expect(page.refused).toEqual([
    { ...refusal, version: "18446744073709551615", count: expect.any(Number) },
  ]);
});

it("gossips to as many peers at a time as the fan-out allows, and eventually to all", async () => {
  const engines = await Promise.all(Array.from({ length: 5 }, (_, i) => engine(`engine-${i}`)));
  const flags = ["--gossip-json-peers", engines.map(({ address }) => address).join(", ")];
  const node = await startNode({
    flags: [
      ...[...flags, "--gossip-json-fanout", "bounded", "--gossip-json-fanout-bound", "1"],
      ...["--gossip-json-interval", "20", "--map-name", "alpha", "--stats-listen", "127.0.0.1:0"],
      ...["--gossip-json-listen", "127.0.0.1:0"],
    ],
  });
  const port = Number(/gossip JSON on 127\.0\.0\.1:(\d+)/.exec(node.stdout)![1]);
  engines[0]!.addPeer(port);
  engines[0]!.set("news", 7n);
  await until(() => engines.every((one) => one.get("news") === 7n));
  await until(() => engines.every((one) => one.countOf("Ping") > 0));
  expect(engines[4]!.received).toContainEqual(["Ping", { sender_id: "alpha", seq: 1n }]);
});

it("deletes a key for an authorized request, and gossip does not restore it", async () => {
  const node = await ringlet({ statsListen: free, statsToken: "secret" });
  const program = await engine("engine");
  program.addPeer(node.gossipJsonAddress!.port);
  program.set("fruit/apple", 3n);
  await until(() => node.map.get("fruit/apple") === 3n);
  const { port } = node.statsAddress!;
  const login: Record<string, string> = { authorization: "Bearer secret" };
  const ask = async (path: string, method = "DELETE", headers = login) => {
    const answer = await fetch(`http://127.0.0.1:${port}${path}`, { method, headers });
    return [answer.status, (await answer.text()).trim()];
  };
  expect(await ask("/map/fruit/apple", "GET")).toEqual([200, expect.stringContaining('"3"')]);
  const page = { origin: "http://elsewhere.example" };
  expect((await ask("/map/fruit/apple", "DELETE", page))[0]).toBe(403);
  expect(node.map.get("fruit/apple")).toBe(3n);
  const token = { ...page, authorization: "Bearer secret" };
  expect(await ask("/map/fruit/apple", "DELETE", token)).toEqual([200, 'Deleted "fruit/apple".']);
  expect(await ask("/map/fruit%2Fapple")).toEqual([404, expect.stringContaining("no key")]);
  expect(await ask("/map/%ff")).toEqual([400, expect.stringContaining("UTF-8")]);
  expect(await ask("/map/x", "POST")).toEqual([405, expect.stringContaining("DELETE")]);
  // fetch() would make another path of it.
  node.map.set("..", 1);
  const deletion = request({
    port,
    host: "127.0.0.1",
    path: "/map/..",
    method: "DELETE",
    headers: login,
  }).end();
  const [answer] = (await once(deletion, "response")) as [IncomingMessage];
  answer.resume();
  expect([answer.statusCode, node.map.get("..")]).toEqual([200, undefined]);
  program.set("", 1n);
  await until(() => node.map.get("") === 1n);
  expect(await ask("/map/")).toEqual([200, 'Deleted "".']);
  const superseded = /entries_refused_total{reason="superseded"} [1-9]/;
  await until(async () => superseded.test(String((await ask("/metrics", "GET"))[1])));
  expect(node.map.get("fruit/apple")).toBeUndefined();
});

it("keeps gossiping if some peers are silent, send junk or are down", async () => {
  let received = 0;
  const servers = [
    createServer((socket) => socket.on("data", (bytes) => (received += bytes.length))),
    createServer((socket) =>
      socket.on("error", () => undefined).end("HTTP/1.1 400 Bad Request\r\n\r\n"),
    ),
  ];
  for (const server of servers) {
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => void server.close());
  }
  const ports = servers.map((server) => (server.address() as { port: number }).port);
  const gone = await engine("gone");
  const nobody = gone.address;
  await gone.shutdown();
  const good = await engine("good");
  const peers = [...ports.map((port) => `127.0.0.1:${port}`), nobody, good.address].join();
  const node = await ringlet({ gossipJsonPeers: peers, requestTimeoutMs: 200, statsListen: free });
  node.map.set("k", 1);
  await until(() => good.get("k") === 1n && received > 0);
  const states = () => node.map.peers().map(({ state }) => state);
  await until(
    () => states().join() === "silent,down,down,up",
    () => states().join(),
  );
  const metrics = await fetch(`http://127.0.0.1:${node.statsAddress!.port}/metrics`);
  expect(await metrics.text()).toMatch(/ringlet_map_gossip_peers{state="(up|silent)"} 1\n/);
  const before = received;
  node.map.set("k", 2);
  await until(() => good.get("k") === 2n && received > before);
});

it("refuses invalid peers and names", async () => {
  const node = await ringlet();
  const bad = expect.objectContaining({ code: "BAD_SETTING" });
  for (const peer of ["nowhere", "127.0.0.1:0", "", 7 as never, { port: 70_000 }]) {
    expect(() => node.map.addPeer(peer)).toThrow(bad);
  }
  await expect(ringlet({ gossipJsonPeers: "127.0.0.1" })).rejects.toThrow(bad);
  await expect(ringlet({ mapName: "x".repeat(256) })).rejects.toThrow(bad);
  await node.close();
  await node.close();
  expect(() => node.map.addPeer("127.0.0.1:1")).toThrow(
    expect.objectContaining({ code: "CLOSED" }),
  );
});
