// Tests an embedded node in a test that uses fake timers.
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { createNode } from "../../src/runtime/node/create-node.ts";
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

it("reaches the next turn if the timers were faked before the import", async () => {
  vi.useFakeTimers();
  const module = new URL("../../dist/runtime/node/after-turn.js?faked", import.meta.url);
  const { afterTurn } = await import(module.href);
  await new Promise((resolve) => afterTurn(resolve));
  expect(vi.getTimerCount()).toBe(0);
});
