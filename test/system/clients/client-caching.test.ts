// Tests node-redis's client-side cache in every mode, with writes at other members.

import { createConnection } from "node:net";
import { createClient } from "redis";
import { describe, expect, it, onTestFinished } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { linked } from "../helpers/linked.ts";
import { startNodes } from "../strict/targets.ts";

const QUORUM = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;

/** Starts one rack of three members, so that each key is on one member. */
async function startSharded(): Promise<Node[]> {
  const peers = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const tokens = ["0", "1431655765", "2863311530"];
  const dynSeeds = peers.map((peer, at) => `${peer}:r0:localdc:${tokens[at]}`);
  const options = { ...ELECTION, ...AT_ONE, listen: "127.0.0.1:0", rack: "r0", dynSeeds };
  const nodes = await Promise.all(
    peers.map((dynListen, at) =>
      createNode(orInMemory({ ...options, dynListen, tokens: tokens[at] })),
    ),
  );
  await Promise.all(nodes.map((node) => node.ready()));
  await linked(nodes);
  return nodes;
}

const MODES = {
  "a standalone node": () => startNodes(1, {}),
  "a strict cluster": () => startNodes(3, { strict: "all" }),
  "a replicated ring": () => startNodes(3, QUORUM),
  "a sharded ring": startSharded,
};

async function start(mode: keyof typeof MODES) {
  const nodes = await MODES[mode]();
  const cached = await connect(nodes[0]!, { clientSideCache: {} });
  const writer = await connect(nodes.at(-1)!);
  onTestFinished(async () => {
    for (const client of [cached, writer]) client.destroy();
    await Promise.all(nodes.map((node) => node.close()));
  });
  return { nodes, cached, writer };
}

const connect = ({ url }: Node, options = {}) =>
  createClient({ url, RESP: 3, ...options })
    .on("error", () => {})
    .connect();

describe.each(Object.keys(MODES) as (keyof typeof MODES)[])("on %s", (mode) => {
  it("a client reads from its cache until any client writes the key", async () => {
    const { cached, writer } = await start(mode);
    // Keys with different first letters have different owners.
    for (const key of ["alpha", "kilo", "zulu", "one", "two", "three"]) {
      expect(await cached.get(key)).toBeNull();
      const { hitCount } = cached.clientSideCache!.stats();
      await expect
        .poll(async () => [
          await cached.get(key),
          cached.clientSideCache!.stats().hitCount > hitCount,
        ])
        .toEqual([null, true]);
      await writer.set(key, "theirs");
      await expect.poll(() => cached.get(key)).toBe("theirs");
      await cached.set(key, "mine");
      expect(await cached.get(key)).toBe("mine");
      expect(await cached.hGet(`${key}:hash`, "field")).toBeNull();
      await writer.eval("redis.call('HSET', KEYS[1], 'field', 'x')", { keys: [`${key}:hash`] });
      await expect.poll(() => cached.hGet(`${key}:hash`, "field")).toBe("x");
    }
    await writer.pExpire("alpha", 1);
    await expect.poll(() => cached.get("alpha")).toBeNull();
    await writer.flushAll();
    await expect.poll(() => cached.get("zulu")).toBeNull();
  });
});

it.each(["a strict cluster", "a sharded ring"] as const)(
  "%s flushes the caches of a member that is cut off, and refuses NOLOOP",
  async (mode) => {
    const { nodes, cached, writer } = await start(mode);
    await expect(writer.clientTracking(true, { NOLOOP: true })).rejects.toThrow(/standalone node/);
    await expect.poll(() => cached.get("key").then(() => cached.clientSideCache!.size())).toBe(1);
    await Promise.all(nodes.slice(1).map((node) => node.close()));
    await expect.poll(() => cached.clientSideCache!.size()).toBe(0);
  },
);

it("a ring still invalidates cached keys after another database has become strict", async () => {
  const { cached, writer } = await start("a sharded ring");
  expect(await writer.sendCommand(["RINGLET", "MAKE-STRICT", "1"])).toContain("now strict");
  for (const key of ["alpha", "kilo", "zulu", "one", "two", "three"]) {
    expect(await cached.get(key)).toBeNull();
    await writer.set(key, "theirs");
    await expect.poll(() => cached.get(key)).toBe("theirs");
  }
});

it("in strict databases, the invalidation of an acknowledged write precedes a later PONG", async () => {
  const [node] = (await startNodes(1, { strict: "all" })) as [Node];
  const writer = await connect(node);
  const socket = createConnection(Number(new URL(node.url!).port), "127.0.0.1");
  onTestFinished(() => {
    socket.destroy();
    writer.destroy();
    return node.close();
  });
  let received = "";
  socket.on("data", (bytes) => {
    received += bytes;
  });
  socket.write("HELLO 3\r\nCLIENT TRACKING ON BCAST\r\n");
  await expect.poll(() => received).toContain("+OK");
  for (let round = 0; round < 20; round++) {
    received = "";
    await writer.incr("key");
    socket.write("PING\r\n");
    await expect.poll(() => received, { interval: 1 }).toContain("+PONG");
    expect(received).toMatch(/invalidate.*PONG/s);
  }
});
