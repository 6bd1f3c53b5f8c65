// Tests an embedded node in a test that uses fake timers.
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { createNode } from "../../src/runtime/node/create-node.ts";
import { Site, TEXT } from "./bucket/nodes.ts";
import { RawClient } from "./differential/raw-client.ts";

afterEach(() => void vi.useRealTimers());

it("answers pipelines and long commands while fake timers freeze the time", async () => {
  const node = await createNode({ listen: { host: "127.0.0.1", port: 0 } });
  onTestFinished(() => node.close());
  const clients = await Promise.all([0, 1, 2, 3].map(() => RawClient.connect(node.address)));
  onTestFinished(() => {
    for (const client of clients) client.close();
  });
  vi.useFakeTimers();
  const pipeline = (of: number) => Array.from({ length: 50 }, (_, i) => ["SET", `${of}:${i}`, i]);
  for (let round = 0; round < 5; round++) {
    const replies = await Promise.all(clients.map((client, at) => client.send(pipeline(at))));
    expect(replies.flat()).toEqual(Array(200).fill("+OK\r\n"));
  }
  const [client] = clients;
  await client!.send([["MSET", ...Array.from({ length: 200_000 }, (_, i) => `key${i}`)]]);
  expect(await client!.send([["KEYS", "key0"]])).toEqual(["*1\r\n$4\r\nkey0\r\n"]);
});

it("starts, stores and closes a data directory under fake timers", async (context) => {
  const site = new Site(context);
  const options = { bucket: "", data: site.path("data") };
  const library = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
  vi.useFakeTimers();
  const first = await site.node(options);
  await first.execute(["FUNCTION", "LOAD", library]);
  await first.set("flushed", "1");
  await first.execute(["FLUSHALL"]);
  await first.set("key", "value");
  await first.close();
  const second = await site.node(options);
  expect(await second.execute(["FCALL", "one", 0])).toBe(1);
  expect(await second.execute(["MGET", "flushed", "key"], TEXT)).toEqual([null, "value"]);
  await second.close();
});

it("reaches the next turn if the timers were faked before the import", async () => {
  vi.useFakeTimers();
  const module = new URL("../../dist/runtime/node/after-turn.js?faked", import.meta.url);
  const { afterTurn } = await import(module.href);
  await new Promise((resolve) => afterTurn(resolve));
  expect(vi.getTimerCount()).toBe(0);
});
