// Tests snapshots of nodes with a Redis backend: standalone, in a ring, and together with nodes
// that use the embedded store.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Redis } from "ioredis";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import {
  appendOnlyFile,
  type PeerReceiver,
  peerReceives,
  peerSaysBytes,
  peerSends,
} from "../../reference/entropy-peer.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { linked } from "../helpers/linked.ts";
import { RestartableServer, temporaryFolder } from "../helpers/restartable-server.ts";
import { clientOf } from "../proxy-mode/redis-ring.ts";
import { channelNode, HOST, KEY, until } from "./channel-nodes.ts";

async function nodeBefore(context: TestContext) {
  const server = await RestartableServer.redis(context);
  const node = await channelNode({ backend: { address: `${HOST}:${server.port}` } });
  return { node, server, client: clientOf(server) };
}

async function receiver(): Promise<PeerReceiver> {
  const receives = await peerReceives(KEY);
  onTestFinished(() => receives.close());
  return receives;
}

/** Something of every type, also what has no elements in the order of their names. */
async function fill(client: Redis): Promise<void> {
  const many = Array.from({ length: 3000 }, (_, i) => `${(i * 7919) % 3001}`);
  await client.set("text", "value");
  await client.set("bytes", Buffer.from([0, 13, 10, 255]));
  await client.set("brief", "x", "PX", 1_000_000);
  await client.rpush("list", ...many, "twice", "twice");
  await client.sadd("set", "a", "b", ...many);
  await client.zadd("sorted", 1.5, "one", "-inf", "least", "+inf", "most", 1e300, "far");
  await client.hset("hash", Object.fromEntries(many.map((one) => [`field ${one}`, one])));
  await client.xadd("stream", "5-1", "f", "1", "g", "2");
  await client.xadd("stream", "5-2", "f", "3");
  await client.xadd("stream", "6-0", "f", "4");
  await client.xdel("stream", "6-0");
  await client.xgroup("CREATE", "stream", "group", "0");
  await client.xreadgroup("GROUP", "group", "reader", "COUNT", 1, "STREAMS", "stream", ">");
  await client.xgroup("CREATECONSUMER", "stream", "group", "idle");
  await client.xadd("emptied", "7-7", "f", "1");
  await client.xtrim("emptied", "MAXLEN", 0);
  await client.pfadd("counted", "a", "b");
}

/** Returns a server's data in a form that does not depend on its encodings. */
async function contentsOf(client: Redis): Promise<Record<string, unknown>> {
  const contents: Record<string, unknown> = {};
  for (const key of (await client.keys("*")).sort()) {
    const type = await client.type(key);
    const asked = {
      string: ["GET", key],
      list: ["LRANGE", key, 0, -1],
      set: ["SMEMBERS", key],
      zset: ["ZRANGE", key, 0, -1, "WITHSCORES"],
      hash: ["HGETALL", key],
      stream: ["XINFO", "STREAM", key, "FULL"],
    }[type]!;
    const value = JSON.stringify(await client.callBuffer(...(asked as [string])), (_, each) =>
      each?.type === "Buffer" ? Buffer.from(each.data).toString("latin1") : each,
    );
    const shown = type === "set" || type === "hash" ? [...value].sort().join("") : value;
    // How a stream lies in memory, and when somebody was seen, is no matter of its data.
    const told = shown.replace(/"radix-tree-(keys|nodes)",\d+|"(seen|active)-time",-?\d+/g, "");
    contents[key] = `${type} ${told}`;
  }
  return contents;
}

it("a backend imports all types from an append-only file, and exports them as commands", async (context) => {
  const { node, client } = await nodeBefore(context);
  const list = appendOnlyFile(
    ...[
      ["SELECT", 0],
      ["RPUSH", "list", "a", "b"],
      ["SADD", "set", "x"],
      ["ZADD", "sorted", 1, "m"],
    ],
    ...[
      ["HSET", "hash", "f", "v"],
      ["XADD", "stream", "1-1", "f", "v"],
      ["SELECT", 9],
      ["SET", "a", 1],
    ],
  );
  await client.rpush("list", "before");
  for (let i = 0; i < 2; i++) await peerSends(node.entropyPort, list, { key: KEY });
  expect(await client.lrange("list", 0, -1)).toEqual(["a", "b"]);
  expect(await client.xlen("stream")).toBe(1);
  expect(await clientOf({ port: client.options.port! }, 9).get("a")).toBe("1");

  await client.flushall();
  await fill(client);
  await clientOf({ port: client.options.port! }, 9).set("elsewhere", "1");
  const receives = await receiver();
  expect(await node.send(receives.port)).toMatchObject({ streams: 1 });
  expect(receives.faults).toEqual([]);
  const other = await RestartableServer.redis(context);
  const restored = clientOf(other);
  // As a sink does that writes all bytes to its server: a second time changes nothing.
  for (let i = 0; i < 2; i++) {
    await peerSaysBytes(
      other.port,
      Buffer.concat([receives.snapshots[0]!, appendOnlyFile(["QUIT"])]),
    );
    expect(await contentsOf(restored)).toEqual(await contentsOf(client));
  }
  expect(await restored.pttl("brief")).toBeGreaterThan(900_000);
  expect(await restored.info("commandstats")).not.toMatch(/(failed|rejected)_calls=[1-9]/);
  expect(await clientOf(other, 9).get("elsewhere")).toBe("1");
});

it("the append-only files of a Redis server restore another backend", async (context) => {
  const folder = temporaryFolder();
  const flags = ["--appendonly", "yes", "--aof-use-rdb-preamble", "no", "--dir", folder];
  const source = await RestartableServer.redis(context, undefined, ...flags);
  const client = clientOf(source);
  await fill(client);
  await client.bgrewriteaof();
  await until(async () => !/aof_rewrite_(in_progress|scheduled):1/.test(await client.info()));
  // Client commands are appended after the rewritten part of the file.
  await client.multi().incr("visits").lpop("list").rename("text", "renamed").exec();
  await client.eval("redis.call('SET', KEYS[1], 'by script')", 1, "scripted");
  await client.spop("set");
  await client.set("gone", "x", "PX", 1);
  await until(async () => (await client.exists("gone")) === 0);
  const files = readdirSync(join(folder, "appendonlydir")).filter((name) => name.endsWith(".aof"));
  const parts = files.sort().map((name) => readFileSync(join(folder, "appendonlydir", name)));
  const { node, client: restored } = await nodeBefore(context);
  await fill(restored);
  await peerSends(node.entropyPort, Buffer.concat(parts), { key: KEY });
  expect(node.served.node.entropy!.streamsTaken).toBe(1);
  const { text, ...contents } = await contentsOf(restored);
  expect(contents).toEqual(await contentsOf(client));
  // The file names it, and then no longer has it.
  expect(text).toBeUndefined();
});

it("concurrent senders of the same snapshot do not duplicate its data", async (context) => {
  const { node, client } = await nodeBefore(context);
  const elements = Array.from({ length: 20_000 }, (_, i) => `element ${i}`);
  const pushes = Array.from({ length: 200 }, (_, i) => [
    ...["RPUSH", "list", ...elements.slice(i * 100, i * 100 + 100)],
  ]);
  const file = appendOnlyFile(...pushes, ["INCR", "count"]);
  await Promise.all([1, 2, 3].map(() => peerSends(node.entropyPort, file, { key: KEY })));
  expect(await client.lrange("list", 0, -1)).toEqual(elements);
  expect(await client.get("count")).toBe("1");
});

it("nodes with and without a backend import each other's snapshots", async (context) => {
  const { node, client } = await nodeBefore(context);
  const embedded = await channelNode();
  const fields = Array.from({ length: 3000 }, (_, i) => [`f${i}`, "v".repeat(i % 100)]).flat();
  await embedded.execute(["HSET", "hash", ...fields]);
  await embedded.set("brief", "x", { expiresInMs: 1_000_000 });
  const many = Array.from({ length: 3000 }, (_, i) => `element ${i}`);
  await embedded.execute(["RPUSH", "list", "twice", "twice", ...many]);
  await embedded.execute(["LPUSH", "short", "b", "a"]);
  await embedded.execute(["SADD", "set", ...many]);
  await embedded.execute(["ZADD", "sorted", "-inf", "least", 1.5, "one", 1e300, "far"]);
  await embedded.set("third", "3", { database: 3 });
  await client.hset("hash", "old", "field");
  await client.set("stays", "1");
  expect(await embedded.send(node.entropyPort)).toMatchObject({ records: 7, applied: 7 });
  expect(await client.lrange("list", 0, -1)).toEqual(["twice", "twice", ...many]);
  expect(await client.scard("set")).toBe(3000);
  expect(Number(await client.zscore("sorted", "far"))).toBe(1e300);
  expect(await client.hgetall("hash")).toEqual(await embedded.ask("HGETALL", "hash"));
  expect(await client.pttl("brief")).toBeGreaterThan(900_000);
  expect(await clientOf({ port: client.options.port! }, 3).get("third")).toBe("3");

  const other = await channelNode();
  expect(await node.send(other.entropyPort)).toMatchObject({ streams: 1, refused: 0 });
  expect(await other.ask("HGETALL", "hash")).toEqual(await embedded.ask("HGETALL", "hash"));
  expect(await other.text("stays")).toBe("1");

  // Nodes without servers take all types from each other, as records and as commands.
  for (const entropyFormat of ["records", "commands"] as const) {
    await embedded.execute(["CONFIG", "SET", "entropy-format", entropyFormat]);
    const third = await channelNode();
    await embedded.send(third.entropyPort);
    for (const ask of [
      ["LRANGE", "list", 0, -1],
      ["LRANGE", "short", 0, -1],
      ["SCARD", "set"],
    ]) {
      expect(await third.ask(...ask)).toEqual(await embedded.ask(...ask));
    }
    expect(await third.ask("ZRANGE", "sorted", 0, -1)).toEqual(["least", "one", "far"]);
  }
});

it("a ring of backends imports a snapshot through one member, and each member exports its backend's data", async (context) => {
  const racks = ["r1", "r2", "r3"];
  const ports = await freePorts(3);
  const seeds = racks.map((rack, i) => `${HOST}:${ports[i]}:${rack}:dc:0`);
  const servers = await Promise.all(racks.map(() => RestartableServer.redis(context)));
  const nodes = await Promise.all(
    racks.map((rack, i) =>
      channelNode({
        backend: { address: `${HOST}:${servers[i]!.port}` },
        cluster: {
          rack,
          datacenter: "dc",
          tokens: "0",
          listen: { host: HOST, port: ports[i]! },
          seeds,
        },
        readConsistency: "dc_quorum",
        writeConsistency: "dc_quorum",
      }),
    ),
  );
  await Promise.all(nodes.map((node) => node.ready()));
  await linked(nodes);
  const file = appendOnlyFile(
    ...[
      ["RPUSH", "list", "a", "b"],
      ["SET", "text", "value"],
      ["SADD", "set", "x", "y"],
    ],
    ["HSET", "hash", "f", "v"],
  );
  for (let i = 0; i < 2; i++) await peerSends(nodes[1]!.entropyPort, file, { key: KEY });
  for (const node of nodes) {
    expect(await node.ask("LRANGE", "list", 0, -1)).toEqual(["a", "b"]);
    expect(await node.ask("HGETALL", "hash")).toEqual({ f: "v" });
  }
  const clients = servers.map((server) => clientOf(server));
  await until(async () => {
    const all = await Promise.all(clients.map(contentsOf));
    return all.every((one) => JSON.stringify(one) === JSON.stringify(all[0]));
  });
  const receives = await receiver();
  await nodes[2]!.send(receives.port);
  expect(receives.faults).toEqual([]);
  const other = await RestartableServer.redis(context);
  await peerSaysBytes(
    other.port,
    Buffer.concat([receives.snapshots[0]!, appendOnlyFile(["QUIT"])]),
  );
  expect(await contentsOf(clientOf(other))).toEqual(await contentsOf(clients[0]!));
  // The ring's internal metadata is not transferred.
  expect(await clientOf(other).info("keyspace")).not.toMatch(/db1[45]/);

  const foreign = Buffer.concat([file, appendOnlyFile(["SELECT", 5], ["SET", "text", "x"])]);
  const before = await contentsOf(clients[0]!);
  await peerSends(nodes[0]!.entropyPort, foreign, { key: KEY });
  await until(() => nodes[0]!.served.node.entropy!.streamsRefused === 1);
  expect(await contentsOf(clients[0]!)).toEqual(before);
});

it("a backend receives all fields of a hash that is larger than a stream", async (context) => {
  const { node, client } = await nodeBefore(context);
  const source = await channelNode({ entropyStreamBytes: 100_000 });
  // A frame holds up to 16 MiB of a hash.
  for (const field of "ab") await source.execute(["HSET", "hash", field, "v".repeat(9_000_000)]);
  await source.execute(["RINGLET", "SNAPSHOT", "SEND", `${HOST}:${node.entropyAddress!.port}`]);
  expect(await client.hlen("hash")).toBe(2);
});
