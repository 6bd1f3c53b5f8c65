// Tests writes to the file descriptor of a socket.
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { directHandleOf, writeDirectly } from "../../../../../src/runtime/node/net/direct-write.ts";

async function connectToStalledPeer() {
  const server = createServer({ pauseOnConnect: true }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const [[peer]] = await Promise.all([once(server, "connection"), once(socket, "connect")]);
  onTestFinished(() => {
    socket.destroy();
    peer.destroy();
    server.close();
  });
  return socket;
}

const hasDescriptors = process.platform !== "win32";

it.runIf(hasDescriptors)(
  "writes nothing, and does not block, when the buffer is full",
  async () => {
    const handle = directHandleOf(await connectToStalledPeer())!;
    const bytes = new Uint8Array(1024 * 1024);
    let total = 0;
    for (let written = 1; written !== 0; total += written) written = writeDirectly(handle, bytes);
    expect(total).toBeGreaterThan(0);
  },
);

it.runIf(hasDescriptors)("does not write to a file that has a closed socket's number", async () => {
  const socket = await connectToStalledPeer();
  const handle = directHandleOf(socket)!;
  const { fd } = handle;
  const folder = mkdtempSync(join(tmpdir(), "ringlet-"));
  const path = join(folder, "file");
  socket.destroy();
  const files = [openSync(path, "a")];
  while (files.at(-1)! < fd) files.push(openSync(path, "a"));
  onTestFinished(() => {
    for (const file of files) closeSync(file);
    rmSync(folder, { recursive: true });
  });
  expect(writeDirectly(handle, Uint8Array.of(1))).toBe(0);
  await once(socket, "close");
  expect(writeDirectly(handle, Uint8Array.of(1))).toBe(0);
  expect(readFileSync(path)).toHaveLength(0);
});
