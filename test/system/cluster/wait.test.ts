/**
 * Tests WAIT and WAITAOF in a cluster, which count the other replicas that hold a client's writes.
 */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { RawClient } from "../differential/raw-client.ts";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { linked } from "../helpers/linked.ts";

/** Racks of so many members, which share the keys evenly. */
async function startNodes(racks: number, perRack: number, options: CreateNodeOptions = {}) {
  const ports = await freePorts(racks * perRack);
  const places = ports.map((port, at) => {
    const rack = `r${Math.floor(at / perRack)}`;
    const tokens = String((at % perRack) * (2 ** 32 / perRack));
    return { rack, tokens, port, seed: `127.0.0.1:${port}:${rack}:dc1:${tokens}` };
  });
  const folder = await mkdtemp(join(tmpdir(), "ringlet-wait-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const nodes = await Promise.all(
    places.map(({ rack, tokens, port, seed }) =>
      createNode({
        listen: "127.0.0.1:0",
        clusterName: "wait",
        datacenter: "dc1",
        rack,
        tokens,
        dynListen: `127.0.0.1:${port}`,
        data: join(folder, String(port)),
        dynSeeds: places.filter((other) => other.seed !== seed).map((other) => other.seed),
        ...ELECTION,
        ...AT_ONE,
        ...options,
      }),
    ),
  );
  onTestFinished(() => Promise.all(nodes.map((node) => node.close())).then(() => {}));
  await Promise.all(nodes.map((node) => node.ready()));
  await linked(nodes);
  return nodes;
}

async function connect({ address }: Node) {
  const client = await RawClient.connect({ host: "127.0.0.1", port: address.port });
  onTestFinished(() => client.close());
  return async (...command: string[]) => (await client.send([command]))[0]!;
}

it("in strict databases, WAIT and WAITAOF count the followers that have applied and synced a write", async () => {
  const nodes = await startNodes(3, 1, { strict: "all", fsync: "everysec" });
  for (const node of nodes) {
    const ask = await connect(node);
    expect(await ask("SET", "k", "v")).toBe("+OK\r\n");
    expect(await ask("WAIT", "2", "0")).toBe(":2\r\n");
    expect(await ask("WAITAOF", "1", "2", "0")).toBe("*2\r\n:1\r\n:2\r\n");
    expect(await ask("WAIT", "0", "0")).toMatch(/^:[12]/);
  }
  await nodes[2]!.close();
  const ask = await connect(nodes[0]!);
  expect(await ask("INCR", "n")).toBe(":1\r\n");
  expect(await ask("WAIT", "1", "0")).toBe(":1\r\n");
  expect(await ask("WAIT", "2", "100")).toBe(":1\r\n");
  // Wait for both disks first: an fsync can take longer than the timeout below.
  expect(await ask("WAITAOF", "1", "1", "0")).toBe("*2\r\n:1\r\n:1\r\n");
  expect(await ask("WAITAOF", "1", "2", "100")).toBe("*2\r\n:1\r\n:1\r\n");
  await ask("MULTI");
  await ask("SET", "k", "w");
  await ask("WAIT", "2", "0");
  expect(await ask("EXEC")).toBe("*2\r\n+OK\r\n:1\r\n");
});

it("in ring databases, WAIT counts the replicas of the written keys", async () => {
  const nodes = await startNodes(2, 2);
  const writes = [
    (key: string) => ["SET", key, "v"],
    (key: string) => ["HSET", key, "f", "v"],
    (key: string) => ["MSET", key, "v"],
    (key: string) => ["EVAL", "return redis.call('SET', KEYS[1], 'v')", "1", key],
  ];
  const keys = Array.from({ length: 8 }, (_, i) => `key${i}`);
  const waitAfterEach = async (client: () => ReturnType<typeof connect>, timeout: string) => {
    const counts = [];
    for (const [at, key] of keys.entries()) {
      const ask = await client();
      expect(await ask(...writes[at % writes.length]!(`${key}:${at % writes.length}`))).not.toMatch(
        /^-/,
      );
      counts.push(await ask("WAIT", "1", timeout));
    }
    return counts;
  };
  for (const node of nodes) {
    const ask = await connect(node);
    expect(new Set(await waitAfterEach(async () => ask, "0"))).toEqual(new Set([":1\r\n"]));
    expect(await ask("WAITAOF", "1", "1", "0")).toBe("*2\r\n:1\r\n:1\r\n");
  }
  await nodes[3]!.close();
  // Half of the keys have lost one of their two replicas.
  const counts = await waitAfterEach(() => connect(nodes[0]!), "50");
  expect(new Set(counts)).toEqual(new Set([":0\r\n", ":1\r\n"]));
});
