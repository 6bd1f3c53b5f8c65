// Tests that an unusual reply reaches its caller or fails only that caller, and that no client drops
// fields with binary names.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import type { NodeClient } from "../../../src/client/node-client.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { clientMaker } from "../../../src/runtime/web/client.ts";
import { RawClient } from "../differential/raw-client.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { serveBefore } from "../helpers/in-process.ts";
import { RestartableServer } from "../helpers/restartable-server.ts";

const LONG = "7".repeat(300_000);
const longLine = (field: string) => ["EVAL", `return {${field} = ('7'):rep(${LONG.length})}`, "0"];
const nested = (depth: number) => [
  "EVAL",
  `local t = 1 for i = 1, ${depth} do t = {t, 2} end return t`,
  "0",
];
const nestedValue = (depth: number): unknown => (depth === 0 ? 1 : [nestedValue(depth - 1), 2]);
const BAD_NUMBER = ["EVAL", "return {1, {big_number = 'x'}, 'after'}", "0"];

let node: Node;
let web: NodeClient;
let webListen: string;

beforeAll(async () => {
  webListen = `127.0.0.1:${(await freePorts(1))[0]}`;
  node = await createNode({ listen: false, webListen, requirepass: "secret" });
  web = clientMaker(loadCodec)({ url: `ws://${webListen}`, password: "secret", WebSocket });
});

afterAll(async () => {
  await web.close();
  await node.close();
});

describe.each([
  ["the embedded API", () => node],
  ["a web client", () => web],
])("%s", (_, client) => {
  /** Returns the reply or the error of a command that is sent between those of two other callers. */
  async function between(command: string[]): Promise<unknown> {
    const [before, reply, after] = await Promise.all([
      client().execute(["INCR", "count"]),
      client()
        .execute(command)
        .catch((error) => error),
      client().execute(["INCR", "count"]),
    ]);
    expect(after).toBe(before + 1);
    return reply;
  }

  it("returns long lines and deeply nested replies", async () => {
    expect(await between(longLine("ok"))).toBe(LONG);
    expect(await between(longLine("err"))).toHaveProperty("message", LONG);
    expect(await between(longLine("big_number"))).toBe(BigInt(LONG));
    for (const depth of [41, 1000]) {
      expect(JSON.stringify(await between(nested(depth)))).toBe(JSON.stringify(nestedValue(depth)));
    }
  });

  it("rejects only the call whose reply it cannot represent", async () => {
    expect(await between(nested(1001))).toHaveProperty("code", "BAD_REPLY");
    expect(await between(BAD_NUMBER)).toHaveProperty("code", "BAD_REPLY");
  });

  it.each([0, 5000])("rejects names that collide, among %i other fields", async (count) => {
    const others = Array.from({ length: count }, (_, i) => [`né${i}`, "v".repeat(100)]).flat();
    const collisions = [
      [Uint8Array.of(200), Uint8Array.of(201)],
      ["\ufffd", Uint8Array.of(201)],
    ] as const;
    for (const [first, second] of collisions) {
      await client().execute(["DEL", "hash"]);
      await client().execute(["HSET", "hash", first, 1, ...others]);
      expect(await between(["HGETALL", "hash"])).toHaveProperty("size", count + 1);
      await client().execute(["HSET", "hash", second, 2]);
      expect(await between(["HGETALL", "hash"])).toHaveProperty("code", "NAME_COLLISION");
    }
  });

  it("preserves the byte order mark of a field and of a channel", async () => {
    const name = "\ufeffid";
    await client().execute(["HSET", "row", name, 1, "id", 2]);
    for (const as of ["bytes", "text", "json"] as const) {
      const row = (await client().execute(["HGETALL", "row"], { as })) as Map<string, unknown>;
      expect([...row.keys()]).toEqual([name, "id"]);
    }
    const subscription = client().subscribe(name);
    await subscription.ready;
    await client().execute(["PUBLISH", name, "hello"]);
    for await (const { channel } of subscription) {
      expect(channel).toBe(name);
      break;
    }
  });

  it("accepts a name that the reply repeats", async () => {
    const key = Uint8Array.of(200);
    await client().execute(["XADD", key, "*", "field", 1]);
    expect(await client().execute(["XREAD", "STREAMS", key, key, 0, 0])).toHaveProperty("size", 1);
  });
});

it("answers each command of an HTTP pipeline", async () => {
  const response = await fetch(`http://${webListen}/pipeline`, {
    method: "POST",
    headers: { authorization: "Bearer secret" },
    body: JSON.stringify([longLine("ok"), nested(41), nested(1001), ["PING"]]),
  });
  expect(await response.json()).toEqual([
    { result: LONG },
    { result: nestedValue(41) },
    { error: expect.stringMatching(/^BAD_REPLY the command was run/) },
    { result: "PONG" },
  ]);
});

it("forwards long lines and deeply nested replies unchanged in proxy mode", async (context) => {
  const { port } = await serveBefore(await RestartableServer.redis(context), 0);
  const client = await RawClient.connect({ host: "127.0.0.1", port });
  onTestFinished(() => client.close());
  expect(await client.send([longLine("ok"), nested(1001), ["PING"]])).toEqual([
    `+${LONG}\r\n`,
    `${"*2\r\n".repeat(1001)}:1\r\n${":2\r\n".repeat(1001)}`,
    "+PONG\r\n",
  ]);
});
