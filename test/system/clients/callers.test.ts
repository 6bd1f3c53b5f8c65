/**
 * Tests that concurrent callers of one client each get their own reply over real connections,
 * whatever the others send.
 */
import fc from "fast-check";
import { Redis } from "ioredis";
import {
  afterAll,
  beforeAll,
  describe,
  expect,
  it,
  onTestFinished,
  type TestContext,
} from "vitest";
import { WebSocket } from "ws";
import { asOptions } from "../../../src/base/settings/setting-options.ts";
import type { NodeClient } from "../../../src/client/node-client.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { clientMaker } from "../../../src/runtime/web/client.ts";
import { edgeNodeMaker } from "../../../src/runtime/web/create-node.ts";
import { callSequence, makeCall, SETTINGS } from "../../unit/client/random-calls.ts";
import { RestartableServer } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";

const free = { host: "127.0.0.1", port: 0 };
const webSocketClass = WebSocket as unknown as typeof globalThis.WebSocket;
const text = (bytes: unknown) => new TextDecoder().decode(bytes as Uint8Array);

type Caller = Pick<NodeClient, "get" | "set" | "del" | "execute">;

/** By how they reach a node. */
const CLIENTS: Readonly<Record<string, (node: Node) => Caller | Promise<Caller>>> = {
  "createNode()": (node) => node,
  "createClient() of ringlet/web": ({ webAddress }) => {
    const client = clientMaker(loadCodec)({
      url: `ws://127.0.0.1:${webAddress!.port}`,
      password: "secret",
      WebSocket: webSocketClass,
    });
    onTestFinished(() => client.close());
    return client;
  },
  "an edge node": async ({ webAddress }) => {
    const node = await edgeNodeMaker(loadCodec)({
      role: "edge",
      connect: `ws://127.0.0.1:${webAddress!.port}`,
      password: "secret",
      WebSocket: webSocketClass,
    });
    onTestFinished(() => node.close());
    return node;
  },
};

describe.each(Object.keys(CLIENTS))("callers of %s", (kind) => {
  let node: Node;
  beforeAll(async () => {
    node = await createNode({
      listen: free,
      webListen: free,
      password: "secret",
      ...asOptions(SETTINGS),
    });
  });
  afterAll(() => node.close());

  it("receive their own replies in any mix of concurrent calls", async () => {
    const client = (await CLIENTS[kind]!(node)) as NodeClient;
    let id = 0;
    const property = fc.asyncProperty(callSequence, async (sequence) => {
      const calls = sequence.map(({ name }) => makeCall(client, name, ++id));
      const heard = await Promise.all(calls.map((call) => call.heard));
      expect(calls.map(({ name }, i) => [name, heard[i]])).toEqual(
        calls.map(({ name, expected }) => [name, expected]),
      );
    });
    await fc.assert(property, { seed: 2, numRuns: 20 });
  });

  it("get an error with the position of the argument that is too long", async () => {
    const client = await CLIENTS[kind]!(node);
    const long = new Uint8Array(SETTINGS.maxBulkBytes + 1);
    const refused = { code: "TOO_LONG", message: expect.stringMatching(/^argument 2 has /) };
    await expect(client.set("long", long)).rejects.toMatchObject(refused);
  });

  it("time out according to timeoutMs, whether it is very short or very long", async () => {
    const client = await CLIENTS[kind]!(node);
    await client.set("a", "x".repeat(1_000_000));
    const month = { timeoutMs: 30 * 86_400_000 };
    for (let i = 0; i < 20; i++) expect(await client.get("a", month)).toHaveLength(1_000_000);
    const slow = client.execute(["DEBUG", "SLEEP", "1"], { timeoutMs: 10 });
    await expect(slow).rejects.toMatchObject({ code: "TIMEOUT" });
  });

  it("are not blocked by another caller's WAIT without a timeout", async () => {
    const client = await CLIENTS[kind]!(node);
    const control = new AbortController();
    const before = client.set("a", "0");
    const waiting = client.execute(["WAIT", 1, 0], { signal: control.signal });
    await client.set("a", "1");
    expect(text(await client.get("a"))).toBe("1");
    control.abort();
    await expect(waiting).rejects.toMatchObject({ code: "ABORTED" });
    await before;
    expect(await client.execute(["WAIT", 0, 0])).toBe(0);
    expect(text(await client.get("a"))).toBe("1");
  });

  it("are subject to a limit that CONFIG SET has changed", async () => {
    const client = await CLIENTS[kind]!(node);
    const value = "x".repeat(1_500_000);
    const counts = () => Promise.all([1, 2].map(() => client.execute(["INCR", `n:${kind}`])));
    const refused = client.set("long", value);
    const during = counts();
    await expect(refused).rejects.toMatchObject({ code: "TOO_LONG" });
    expect(await during).toEqual([1, 2]);
    await node.execute(["CONFIG", "SET", "proto-max-bulk-len", "2mb"]);
    await client.set("long", value);
    expect(await client.execute(["STRLEN", "long"])).toBe(1_500_000);
    await node.execute(["CONFIG", "SET", "proto-max-bulk-len", "1mb"]);
  });
});

describe("with a Redis backend", () => {
  async function begin(context: TestContext, ...flags: string[]) {
    const server = await RestartableServer.redis(context, undefined, ...flags);
    const node = await createNode({
      listen: free,
      webListen: free,
      password: "secret",
      backend: { kind: "redis", address: { host: "127.0.0.1", port: server.port } },
    });
    onTestFinished(() => node.close());
    return node;
  }

  it.for(Object.keys(CLIENTS))(
    "a blocking command does not delay other callers of %s",
    async (kind, context) => {
      const node = await begin(context);
      const client = await CLIENTS[kind]!(node);
      const control = new AbortController();
      const given = client.execute(["BLPOP", "jobs", 0], { signal: control.signal });
      const read = client.execute(["XREAD", "BLOCK", 0, "STREAMS", "stream", "$"]);
      await client.set("a", "1");
      expect(text(await client.get("a"))).toBe("1");
      control.abort();
      await expect(given).rejects.toMatchObject({ code: "ABORTED" });
      // A caller that has given up no longer consumes elements.
      const blocked = async () => String(await node.execute(["INFO", "clients"]));
      await until(async () => /blocked_clients:1\r/.test(await blocked()));
      const next = client.execute(["BLPOP", "jobs", 0]);
      await until(async () => /blocked_clients:2\r/.test(await blocked()));
      await client.execute(["RPUSH", "jobs", "one"]);
      expect((await next) as Uint8Array[]).toHaveLength(2);
      await client.execute(["XADD", "stream", "1-1", "f", "v"]);
      expect([...((await read) as Map<string, unknown>).keys()]).toEqual(["stream"]);
    },
  );

  it("a value that is too long for the backend does not fail other clients", async (context) => {
    const node = await begin(context, "--proto-max-bulk-len", "1048576");
    const clients = Array.from({ length: 3 }, () => {
      const { port } = node.address!;
      const client = new Redis({ port, password: "secret", maxRetriesPerRequest: 0 });
      client.on("error", () => {});
      onTestFinished(() => client.disconnect());
      return client;
    });
    const [one, ...others] = clients as [Redis, Redis, Redis];
    const long = "x".repeat(3_000_000);
    let isOver = false;
    const counting = others.map(async (client) => {
      let counted = 0;
      for (; !isOver; counted++) await client.incr("n");
      return counted;
    });
    const all = Promise.all(counting);
    all.catch(() => {});
    for (let round = 0; round < 10; round++) {
      const refused = one.set("long", long);
      const next = one.set("short", String(round));
      await expect(refused).rejects.toThrow(/^ERR /);
      expect(await next).toBe("OK");
      expect(await one.get("short")).toBe(String(round));
    }
    isOver = true;
    const counted = (await all).reduce((sum, count) => sum + count, 0);
    expect(await one.get("n")).toBe(String(counted));
  });

  it("a write to a database that the backend lacks fails, and changes no other database", async (context) => {
    const node = await begin(context, "--databases", "2");
    await node.set("a", "0");
    await node.set("a", "1", { database: 1 });
    await expect(node.set("a", "5", { database: 5 })).rejects.toMatchObject({ code: "ERR" });
    expect([await node.get("a"), await node.get("a", { database: 1 })].map(text)).toEqual([
      "0",
      "1",
    ]);
  });
});

it("an HTTP transaction runs no command if one of its commands is invalid", async () => {
  const node = await createNode({ listen: free, webListen: free, ...asOptions(SETTINGS) });
  onTestFinished(() => node.close());
  const post = (value: string) =>
    fetch(`http://127.0.0.1:${node.webAddress!.port}/multi-exec`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify([
        ["SET", "a", "1"],
        ["SET", "b", value],
      ]),
    });
  const refused = await post("\ud83d");
  expect([refused.status, await refused.text()]).toEqual([400, expect.stringMatching(/surrogate/)]);
  expect(await node.get("a")).toBeUndefined();
  expect((await post("2")).status).toBe(200);
});
