// A test for Vitest. Run it with: npx vitest run
import { createClient } from "redis";
import { createNode } from "ringlet/node";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";

let node;
let client;

beforeAll(async () => {
  node = await createNode({ listen: "127.0.0.1:0" });
  client = await createClient({ url: node.url }).connect();
});
beforeEach(() => client.flushAll());
afterAll(async () => {
  await client?.close();
  await node?.close();
});

it("counts visits", async () => {
  await client.incr("visits");
  expect(await client.get("visits")).toBe("1");
});
