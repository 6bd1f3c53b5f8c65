/** Reply formats, the options of set() and transactions, for each client in each mode. */

import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { WebSocket } from "ws";
import type { CommandMethods } from "../../../../src/client/command-client.ts";
import {
  type CreateNodeOptions,
  createNode,
  type Node,
} from "../../../../src/runtime/node/exports.ts";
import { loadClientCodec } from "../../../../src/runtime/node/wasm/client-codec.ts";
import { clientMaker } from "../../../../src/runtime/web/client.ts";
import { freePorts } from "../../../system/helpers/cluster-harness.ts";
import { orInMemory } from "../../../system/helpers/in-memory.ts";

const COMMON: CreateNodeOptions = {
  listen: false,
  webListen: "127.0.0.1:0",
  protoMaxBulkLen: "1mb",
};

async function startMembers(options: CreateNodeOptions): Promise<Node[]> {
  const ports = await freePorts(3);
  const seeds = ports.map((port, i) => `127.0.0.1:${port}:rack${i}:localdc:0`);
  const nodes = await Promise.all(
    ports.map((port, i) =>
      createNode(
        orInMemory({
          ...COMMON,
          ...options,
          cluster: { rack: `rack${i}`, tokens: "0", listen: { port }, seeds },
        }),
      ),
    ),
  );
  await Promise.all(nodes.map((node) => node.ready()));
  return nodes;
}

const MODES: Readonly<Record<string, () => Promise<Node[]>>> = {
  standalone: async () => [await createNode(COMMON)],
  "strict on one node": async () => [await createNode({ ...COMMON, strict: true })],
  strict: () => startMembers({ strict: true }),
  ring: () => startMembers({ readConsistency: "dc_quorum", writeConsistency: "dc_quorum" }),
};

const bytes = (text: string) => new TextEncoder().encode(text);
const TEXT = { as: "text" } as const;
const JSON_VALUES = { as: "json" } as const;

describe.each(Object.keys(MODES))("%s", (mode) => {
  let nodes: Node[] = [];
  const clients = new Map<string, CommandMethods & { close(): Promise<void> }>();

  beforeAll(async () => {
    vi.stubGlobal("WebSocket", globalThis.WebSocket ?? WebSocket);
    nodes = await MODES[mode]!();
    // In a cluster, each client uses another member, so two of them use a Raft follower.
    const urlOf = (i: number) => `ws://127.0.0.1:${nodes[i % nodes.length]!.webAddress!.port}`;
    clients.set("remote", await clientMaker(loadClientCodec)({ url: urlOf(1) }));
    clients.set("edge", await createNode({ role: "edge", connect: urlOf(2) }));
    clients.set("embedded", nodes[0]!);
  }, 60_000);

  afterAll(async () => {
    for (const each of [...clients.values(), ...nodes]) await each.close();
    vi.unstubAllGlobals();
  });

  describe.each(["embedded", "remote", "edge"])("%s client", (kind) => {
    const keyOf = (name: string) => `${kind}:${name}`;

    it("returns bytes, text or JSON", async () => {
      const client = clients.get(kind)!;
      const [user, plain, hash, none] = [keyOf("user"), keyOf("plain"), keyOf("h"), keyOf("none")];
      await client.set(user, '{"name":"Zoë"}');
      await client.set(plain, "\ufeffhello");
      expect(await client.get(user)).toEqual(bytes('{"name":"Zoë"}'));
      expect(await client.get(plain, TEXT)).toBe("\ufeffhello");
      expect(await client.get(user, JSON_VALUES)).toEqual({ name: "Zoë" });
      expect(await client.get(none, JSON_VALUES)).toBeUndefined();
      await expect(client.get(plain, JSON_VALUES)).rejects.toMatchObject({
        code: "BAD_JSON",
        text: "\ufeffhello",
      });
      await client.set(plain, "null");
      expect(await client.get(plain, JSON_VALUES)).toBeNull();

      expect(await client.execute(["HSET", hash, "tags", "[1]", "name", "Ada"], TEXT)).toBe(2);
      const fields = async (all: Promise<unknown>) =>
        Object.fromEntries((await all) as Map<string, unknown>);
      expect(await fields(client.execute(["HGETALL", hash], TEXT))).toEqual({
        tags: "[1]",
        name: "Ada",
      });
      expect(await fields(client.execute(["HGETALL", hash], JSON_VALUES))).toEqual({
        tags: [1],
        name: "Ada",
      });
      expect(await client.execute(["MGET", user, none], JSON_VALUES)).toEqual([
        { name: "Zoë" },
        null,
      ]);
    });

    it("sets with NX, XX, GET and KEEPTTL", async () => {
      const client = clients.get(kind)!;
      const key = keyOf("lock");
      expect(await client.set(key, 0, { xx: true })).toBe(false);
      expect(await client.set(key, 1, { nx: true, expiresInMs: 600_000 })).toBe(true);
      expect(await client.set(key, 2, { nx: true })).toBe(false);
      expect(await client.set(key, 3, { nx: true, get: true })).toEqual(bytes("1"));
      expect(await client.set(key, 4, { xx: true, keepTtl: true })).toBe(true);
      expect(await client.set(key, 5, { get: true, keepTtl: true, as: "json" })).toBe(4);
      expect(await client.execute(["PTTL", key])).toBeGreaterThan(0);
      expect(await client.set(key, 6, { get: true, as: "text" })).toBe("5");
      expect(await client.execute(["PTTL", key])).toBe(-1);
      expect(await client.set(key, 7, { nx: false })).toBe(true);
      expect(await client.set(key, 8)).toBeUndefined();
      expect(await client.set(keyOf("new"), 1, { get: true })).toBeUndefined();
    });

    it("runs transactions atomically, in order with other calls", async () => {
      const client = clients.get(kind)!;
      const key = keyOf("count");
      const calls = Array.from({ length: 5 }, () => [
        client.execute(["INCR", key]),
        client.transaction(
          [
            ["INCR", key],
            ["GET", key],
            ["INCR", key],
          ],
          TEXT,
        ),
      ]);
      expect(await Promise.all(calls.flat())).toEqual(
        [1, 4, 7, 10, 13].flatMap((n) => [n, [n + 1, `${n + 1}`, n + 2]]),
      );
      expect(await client.transaction([])).toEqual([]);
      expect(
        await client.transaction([
          ["LPUSH", key, 1],
          ["GET", key],
          ["BLPOP", keyOf("q"), 0],
        ]),
      ).toEqual([expect.objectContaining({ code: "WRONGTYPE" }), bytes("15"), null]);
    });

    it.each([
      ["ERR", ["NOSUCHCOMMAND"]],
      ["ERR", ["GET"]],
      ["BAD_ARGUMENT", ["SET", "a", {} as string]],
      ["CONNECTION_STATE", ["EXEC"]],
      ["TOO_LONG", ["SET", "a", "x".repeat(1024 ** 2 + 1)]],
    ])("runs nothing of a transaction with an invalid command (%s)", async (code, command) => {
      const client = clients.get(kind)!;
      const key = keyOf("untouched");
      const refused = client.transaction([["INCR", key], command, ["INCR", key]]);
      const next = client.execute(["EXISTS", key]);
      await expect(refused).rejects.toMatchObject({ code });
      expect(await next).toBe(0);
    });

    it("runs a transaction only if its watched keys are unchanged", async () => {
      const client = clients.get(kind)!;
      const key = keyOf("stock");
      const double = (meanwhile?: () => Promise<unknown>) =>
        client.transaction(
          async () => {
            const stock = await client.get<number>(key, JSON_VALUES);
            await meanwhile?.();
            return [["SET", key, stock! * 2]];
          },
          { watch: key },
        );
      await client.set(key, 1);
      expect(await double()).toEqual(["OK"]);
      await expect(double(() => nodes[0]!.set(key, 10))).rejects.toMatchObject({
        code: "CONFLICT",
      });
      // A function that throws must not leave the key watched for the next transaction.
      await expect(double(() => Promise.reject(new Error("no")))).rejects.toThrow("no");
      await client.execute(["INCR", key]);
      expect(await double()).toEqual(["OK"]);
      expect(await client.get(key, TEXT)).toBe("22");
    });
  });
});

it("refuses options that contradict each other, and sends nothing", async () => {
  await using node = await createNode({ listen: false });
  const calls = [
    node.set("a", 1, { nx: true, xx: true }),
    node.set("a", 1, { keepTtl: true, expiresInMs: 5 }),
    node.transaction([["SET", "a", 1]], { watch: "a" }),
    // @ts-expect-error: `as` applies only to the previous value
    node.set("a", 1, { as: "json" }),
    // @ts-expect-error: not a boolean
    node.set("a", 1, { nx: "NX" }),
    // @ts-expect-error: unknown format
    node.execute(["SET", "a", 1], { as: "string" }),
    // @ts-expect-error: a command instead of a list of commands
    node.transaction(["SET", "a", 1]),
  ];
  for (const result of await Promise.allSettled(calls)) {
    expect(result).toMatchObject({ reason: { code: "BAD_ARGUMENT" } });
  }
  expect(await node.execute(["DBSIZE"])).toBe(0);
});

it("parses the replies of a transaction as JSON", async () => {
  await using node = await createNode({ listen: false });
  await node.set("a", 1);
  const counted = await node.transaction<[number]>([["GET", "a"]], { as: "json" });
  expect(counted).toEqual([1]);
});
