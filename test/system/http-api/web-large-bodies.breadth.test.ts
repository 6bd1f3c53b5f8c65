// Large request bodies share a memory budget while they arrive.
import { connect, type Socket } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { startEmbedded } from "../adapters/nodes.ts";

const MIB = 1024 ** 2;

it("refuses large bodies while the budget is used up, and serves small ones", async () => {
  const node = await startEmbedded({ webListen: "127.0.0.1:0", requirepass: "secret" });
  const { port } = node.webAddress!;
  const set = async (bytes: number) => {
    const request = { method: "POST", body: "x".repeat(bytes) };
    const response = await fetch(`http://127.0.0.1:${port}/set/key?_token=secret`, request);
    await response.arrayBuffer();
    return response.status;
  };
  // 17 incomplete bodies leave less than 2 MiB of the budget.
  const sockets: Socket[] = [];
  const closeAll = () => {
    for (const socket of sockets) socket.destroy();
  };
  onTestFinished(closeAll);
  const part = Buffer.alloc(16 * MIB - 1);
  for (let i = 0; i < 17; i++) {
    const socket = connect(port, "127.0.0.1");
    sockets.push(socket);
    socket.write(`POST / HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${16 * MIB}\r\n\r\n`);
    await new Promise((resolve) => socket.write(part, resolve));
  }
  await expect.poll(() => set(8 * MIB)).toBe(503);
  expect(await set(MIB / 2)).toBe(200);
  closeAll();
  await expect.poll(() => set(15 * MIB)).toBe(200);
});
