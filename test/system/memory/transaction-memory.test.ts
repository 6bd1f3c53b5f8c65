// Scripts in a transaction at maxmemory.
import { once } from "node:events";
import { connect } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { startEmbedded } from "../adapters/nodes.ts";

const OOM = expect.objectContaining({ message: expect.stringMatching(/^OOM/) });
const WRITE = ["EVAL", "return redis.call('SETRANGE', KEYS[1], 3999, 'x')", 1];

async function nodeWithFreeBytes(bytes: number) {
  const node = await startEmbedded({ listen: "127.0.0.1:0", requirepass: "secret" });
  await node.set("filler", "x".repeat(100_000));
  const info = String(await node.execute(["INFO", "memory"], { as: "text" }));
  await node.execute([
    "CONFIG",
    "SET",
    "maxmemory",
    Number(/used_memory:(\d+)/.exec(info)![1]) + bytes,
  ]);
  return node;
}

it("runs the commands after a script, and applies the limit again after the transaction", async () => {
  const node = await nodeWithFreeBytes(5000);
  const commands = [
    [...WRITE, "a"],
    [...WRITE, "b"],
    ["SETRANGE", "c", 3999, "x"],
    [...WRITE, "d"],
  ];
  expect(await node.transaction(commands)).toEqual([4000, 4000, 4000, 4000]);
  await expect(node.set("e", "x")).rejects.toEqual(OOM);
});

it("refuses a script's write if the memory has filled up between MULTI and EXEC", async () => {
  const node = await nodeWithFreeBytes(5000);
  const socket = connect(node.address!.port, "127.0.0.1");
  onTestFinished(() => void socket.destroy());
  const send = async (line: string) => {
    socket.write(`${line}\r\n`);
    return String((await once(socket, "data"))[0]);
  };
  expect(await send("AUTH secret")).toBe("+OK\r\n");
  expect(await send("MULTI")).toBe("+OK\r\n");
  expect(await send(`EVAL "${WRITE[1]}" 1 a`)).toBe("+QUEUED\r\n");
  await node.execute(["CONFIG", "SET", "maxmemory", 50_000]);
  expect(await send("EXEC")).toMatch(/^\*1\r\n-OOM/);
  expect(await node.get("a")).toBeUndefined();
});
