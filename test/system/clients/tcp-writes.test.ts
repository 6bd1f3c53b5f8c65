/** Tests a listener's TCP writes to a client that reads at its own pace. */
import { once } from "node:events";
import { connect, Socket } from "node:net";
import { Worker } from "node:worker_threads";
import { afterAll, expect, test, vi } from "vitest";
import { listenTcp } from "../../../src/runtime/node/net/tcp.ts";
import { processBuffers } from "../../../src/runtime/node/process-buffers.ts";
import type { ByteStream } from "../../../src/transport/stream.ts";
import { until } from "../helpers/until.ts";

interface Accepted {
  readonly stream: ByteStream;
  drained: number;
  readonly closed: (Error | undefined)[];
}

const accepted: Accepted[] = [];
/**
 * Sends back what comes. Behind a chunk that ends with a dot it closes, behind a star it says more,
 * and behind a bang it breaks off.
 */
function echo(stream: ByteStream): void {
  const client: Accepted = { stream, drained: 0, closed: [] };
  accepted.push(client);
  stream.start({
    received: (bytes) => {
      const last = String.fromCharCode(bytes.at(-1)!);
      stream.write(bytes);
      if (last === "*") stream.write(Buffer.from(MORE));
      if (last === ".") stream.end();
      if (last === "!") stream.destroy();
    },
    ended: () => stream.end(),
    drained: () => client.drained++,
    closed: (error) => client.closed.push(error),
  });
}

const MORE = "more".repeat(5000);
const listener = await listenTcp("127.0.0.1", 0, echo, { keepAlive: () => 0 });

afterAll(async () => {
  for (const { stream } of accepted) stream.destroy();
  await listener.close();
});

async function dial(): Promise<{ socket: Socket; client: Accepted }> {
  const before = accepted.length;
  const socket = connect(listener.port, "127.0.0.1");
  await once(socket, "connect");
  await until(() => accepted.length > before);
  return { socket, client: accepted[before]! };
}

/** Sizes around those of the copies that are made, and beyond the longest of them. */
const SIZES = [1, 5, 255, 256, 257, 1024, 1025, 4096, 4097, 70_000, 262_144, 262_145, 1_000_000];

test("a client that reads late receives all bytes in order", async () => {
  const { socket, client } = await dial();
  socket.pause();
  // One after the other they lie in the same memory, which must not change what waits.
  const scratch = new Uint8Array(1_000_000);
  const expected: Buffer[] = [];
  for (let round = 0; round < 12; round++) {
    for (const size of SIZES) {
      scratch.fill((round * SIZES.length + size) & 0xff);
      const bytes = scratch.subarray(0, size);
      expected.push(Buffer.from(bytes));
      client.stream.write(bytes);
    }
  }
  expect(client.stream.bufferedBytes).toBeGreaterThan(1_000_000);
  const wanted = Buffer.concat(expected);
  const got: Buffer[] = [];
  let length = 0;
  socket.on("data", (bytes: Buffer) => {
    got.push(bytes);
    length += bytes.length;
  });
  socket.resume();
  await until(() => length >= wanted.length);
  expect(Buffer.concat(got).equals(wanted)).toBe(true);
  await until(() => client.stream.bufferedBytes === 0);
  expect(client.drained).toBeGreaterThan(0);
  // And short ones go on as before.
  socket.write("again");
  await until(() => Buffer.concat(got.slice(-3)).toString("latin1").endsWith("again"));
  socket.end();
  await until(() => client.closed.length === 1);
  expect(client.closed).toEqual([undefined]);
});

test("a client that disconnects with pending output is closed once, and others are unaffected", async () => {
  const [one, other] = [await dial(), await dial()];
  one.socket.pause();
  while (one.client.stream.bufferedBytes < 1_000_000) {
    one.client.stream.write(new Uint8Array(200_000));
  }
  one.socket.destroy();
  await until(() => one.client.closed.length === 1);
  one.client.stream.write(new Uint8Array(5));
  const answer = once(other.socket, "data");
  other.socket.write("still there");
  expect(String((await answer)[0])).toBe("still there");
  other.socket.destroy();
  await until(() => other.client.closed.length === 1);
  expect(one.client.closed.length).toBe(1);
});

test("the pending output of a destroyed stream returns to the pool when the socket has closed", async () => {
  const { socket, client } = await dial();
  socket.pause().on("error", () => {});
  while (client.stream.bufferedBytes < 4_000_000) client.stream.write(new Uint8Array(200_000));
  const returned = { early: 0, late: 0 };
  vi.spyOn(processBuffers(), "give").mockImplementation(({ length }) => {
    returned[client.closed.length === 0 ? "early" : "late"] += length;
  });
  client.stream.destroy();
  await until(() => client.closed.length === 1);
  socket.destroy();
  expect(returned.early).toBe(0);
  expect(returned.late).toBeGreaterThan(3_000_000);
});

test("replies to the pipelines of one event loop turn are complete and in order, whatever follows them", async () => {
  const clients: { socket: Socket; heard: string; said: string }[] = [];
  for (let i = 0; i < 80; i++) clients.push({ ...(await dial()), heard: "", said: "" });
  for (const [i, one] of clients.entries()) {
    one.socket.on("data", (bytes: Buffer) => {
      one.heard += bytes.toString();
    });
    // Few do more, so that many replies wait in between.
    const last = { 5: "*", 6: ".", 7: "!" }[i % 40] ?? "";
    const pipeline = `${i} `.repeat(200) + last;
    one.said = last === "*" ? pipeline + MORE : pipeline;
    one.socket.write(pipeline);
  }
  await until(() => clients.every(({ heard, said }) => heard.length >= said.length));
  expect(clients.map(({ heard }) => heard)).toEqual(clients.map(({ said }) => said));
  for (const { socket } of clients) socket.destroy();
});

/**
 * Reads beside the listener, on a core of its own where there is one, and tells how many bytes
 * came, and how often others than expected.
 */
const READER = `
const { parentPort, workerData } = require("node:worker_threads");
const expected = Buffer.alloc(65536, 7);
let bytes = 0;
let wrong = 0;
const callback = (length, buffer) => {
  bytes += length;
  if (buffer.compare(expected, 0, length, 0, length) !== 0) wrong++;
  return true;
};
const socket = require("node:net").connect({ port: workerData, host: "127.0.0.1", onread: { buffer: Buffer.alloc(65536), callback } });
socket.on("end", () => parentPort.postMessage({ bytes, wrong }));
`;

test("a client that reads while long replies are written gets all of them", async () => {
  const before = accepted.length;
  const reader = new Worker(READER, { eval: true, workerData: listener.port });
  const told = once(reader, "message");
  await until(() => accepted.length > before);
  const { stream } = accepted[before]!;
  const bytes = new Uint8Array(200_000).fill(7);
  for (let round = 0; round < 10; round++) {
    for (let i = 0; i < 50; i++) stream.write(bytes);
    await until(() => stream.bufferedBytes === 0);
  }
  stream.end();
  expect(await told).toEqual([{ bytes: 100_000_000, wrong: 0 }]);
  await reader.terminate();
});

test("a reply that the operating system accepts at once bypasses the socket's queue", async () => {
  const { socket, client } = await dial();
  const write = vi.spyOn(Socket.prototype, "write");
  const answer = once(socket, "data");
  client.stream.write(Buffer.from("direct"));
  expect(String((await answer)[0])).toBe("direct");
  // Sockets have no file descriptor on Windows.
  expect(write).toHaveBeenCalledTimes(process.platform === "win32" ? 1 : 0);
  socket.destroy();
});
