/**
 * Tests that scripts in a ring run on the owners of their keys, whichever member the client uses.
 */

import { Redis } from "ioredis";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { linked } from "../helpers/linked.ts";
import { restClock } from "../helpers/resting-clock.mjs";
import { until } from "../helpers/until.ts";

/** Two racks of two members each: a key has two owners. */
let nodes: Node[];
beforeAll(async () => {
  const ports = await freePorts(4);
  const places = ports.map((port, at) => {
    const [rack, tokens] = [`r${at >> 1}`, String((at % 2) * 2 ** 31)];
    return { rack, tokens, seed: `127.0.0.1:${port}:${rack}:dc1:${tokens}`, port };
  });
  const start = ({ rack, tokens, seed, port }: (typeof places)[number]) =>
    createNode({
      data: false,
      listen: "127.0.0.1:0",
      clusterName: "scripts",
      datacenter: "dc1",
      rack,
      tokens,
      dynListen: `127.0.0.1:${port}`,
      hashTag: "{}",
      busyReplyThreshold: 1,
      ...AT_ONE,
      dynSeeds: places.filter((other) => other.seed !== seed).map((other) => other.seed),
    });
  nodes = await Promise.all(places.map(start));
  await Promise.all(nodes.map((node) => node.ready()));
  await linked(nodes);
});
afterAll(() => Promise.all(nodes.map((node) => node.close())));

const connect = (at: number): Redis => {
  const { port, host } = nodes[at]!.address;
  const client = new Redis(port, host);
  onTestFinished(() => client.disconnect());
  return client;
};

/** Runs a script and returns its result, or the error message. */
const run = (client: Redis, code: string, keys: readonly string[] = [], ...args: string[]) =>
  client.eval(code, keys.length, ...keys, ...args).catch((error: Error) => error.message);

it("scripts run on an owner of their keys, and all their writes are replicated", async () => {
  const code =
    "redis.call('HSET', KEYS[1], 'n', ARGV[1]) redis.call('SET', KEYS[2], 'x') return redis.call('HINCRBY', KEYS[1], 'n', 1)";
  for (const at of nodes.keys()) {
    const keys = [`{k${at}}:hash`, `{k${at}}:text`];
    // Each member is a client's once: some hold the keys, and some do not.
    for (const [i, client] of nodes.map((_, at) => connect(at)).entries()) {
      expect(await run(client, code, keys, String(i))).toBe(i + 1);
    }
    for (const client of nodes.map((_, at) => connect(at))) {
      await until(async () => (await client.hget(keys[0]!, "n")) === "4");
      expect(await client.get(keys[1]!)).toBe("x");
    }
  }
});

it("ioredis runs custom Lua commands, and scripts run in transactions", async () => {
  const lua = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
  for (const at of nodes.keys()) {
    const client = connect(at) as Redis & { add(key: string, by: number): Promise<number> };
    client.defineCommand("add", { numberOfKeys: 1, lua });
    expect(await client.add("{sum}", 2)).toBe(at * 5 + 2);
    const digest = (await client.script("LOAD", lua)) as string;
    const replies = await client.multi().get("{sum}").evalsha(digest, 1, "{sum}", 3).exec();
    expect(replies).toEqual([
      [null, String(at * 5 + 2)],
      [null, at * 5 + 5],
    ]);
  }
});

it("a script with keys of different owners is refused, with advice", async () => {
  const client = connect(0);
  const keys = Array.from({ length: 8 }, (_, at) => `key${at}`);
  const all = "for _, key in ipairs(KEYS) do redis.call('SET', key, 'x') end";
  expect(await run(client, all, keys)).toMatch(/common hash tag, as in \{user1\}:a \{user1\}:b/);
  expect(await client.exists(...keys)).toBe(0);
  // Of eight keys some belong to others than the first.
  const unnamed = "for i = 0, 7 do redis.call('SET', 'key' .. i, 'x') end";
  expect(await run(client, unnamed, ["key0"])).toMatch(
    /other owners.*common hash tag.*make-strict/,
  );
  expect(await run(client, "return redis.call('GET', 'key0')")).toMatch(/Name all keys/);
  expect(await run(client, "return redis.call('KEYS', '*')")).toMatch(/keys of all members/);
  expect(await run(client, "return redis.call('RPUSH', KEYS[1], 1)", ["l"])).toBe(1);
  expect(await run(client, "return ARGV[1]", [], "no keys")).toBe("no keys");
});

it("above DC_ONE a script must name its keys", async () => {
  const client = connect(1);
  const code = "return redis.call('INCR', '{n}:other')";
  expect(await run(client, code, ["{n}"])).toBe(1);
  await client.call("RINGLET", "CONSISTENCY", "DC_QUORUM");
  expect(await run(client, code, ["{n}"])).toMatch(/^ERR above DC_ONE.*make-strict/);
  expect(await run(client, code, ["{n}", "{n}:other"])).toBe(2);
  const elsewhere = "redis.call('SELECT', 1) return redis.call('INCR', KEYS[1])";
  expect(await run(client, elsewhere, ["{n}"])).toMatch(/^ERR above DC_ONE/);
});

it("an endless script is aborted", async () => {
  onTestFinished(restClock());
  const client = connect(2);
  expect(await run(client, "while true do end", ["k"])).toMatch(/aborted after 2000 ms.*ring/);
});
