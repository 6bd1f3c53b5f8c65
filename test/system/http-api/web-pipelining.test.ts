// Tests HTTP requests that are pipelined on one connection, and the memory of unfinished input.
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { nextTurn } from "../../../src/runtime/node/real-time.ts";
import { unfriendlyBytes } from "../../unfriendly-data.ts";
import { until } from "../helpers/until.ts";

const MIB = 1024 * 1024;
const BUDGET = 2 * MIB;
let node: Node;
const sockets: Socket[] = [];

beforeAll(async () => {
  const free = "127.0.0.1:0";
  node = await createNode({
    listen: free,
    webListen: free,
    statsListen: free,
    inFlightBudget: BUDGET,
  });
});
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  // The name of the application's own connection remains.
  await until(async () => (await info("mem_clients_normal")) < 100);
});
afterAll(() => node.close());

async function info(name: string): Promise<number> {
  const text = String(await node.execute(["INFO", "all"], { as: "text" }));
  return Number(new RegExp(`${name}[:=](\\d+)`).exec(text)?.[1] ?? 0);
}

/** Resolves to a counter of INFO once it has stopped changing. */
async function settled(name: string): Promise<number> {
  for (let before = -1; ;) {
    const now = await info(name);
    if (now === before) return now;
    before = now;
    for (let turn = 0; turn < 200; turn++) await nextTurn();
  }
}

async function open(port = node.webAddress!.port): Promise<Socket> {
  const socket = connect({ port, host: "127.0.0.1", noDelay: true, allowHalfOpen: true });
  sockets.push(socket.on("error", () => {}));
  await once(socket, "connect");
  return socket;
}

const request = (path: string, body = "", headers = "") =>
  `${body === "" ? "GET" : "POST"} ${path} HTTP/1.1\r\nHost: localhost\r\n${headers}Content-Length: ${body.length}\r\n\r\n${body}`;

/** Resolves to the bodies of the next responses, with one character for each byte. */
async function read(socket: Socket, count: number): Promise<string[]> {
  const bodies: string[] = [];
  let text = "";
  for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
    text += chunk.toString("latin1");
    for (let head = text.indexOf("\r\n\r\n") + 4; head > 3; head = text.indexOf("\r\n\r\n") + 4) {
      const end = head + Number(/content-length: (\d+)/.exec(text.slice(0, head))![1]);
      if (text.length < end) break;
      bodies.push(text.slice(head, end));
      text = text.slice(end);
    }
    if (bodies.length >= count) break;
  }
  return bodies;
}

const DISGUISED = `a\r\n\r\n${request("/del/order")}`;
const PIPELINE = [
  request("/set/order", DISGUISED),
  "\r\n",
  request("/strlen/order"),
  "POST /append/order HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n4\r\n\r\n\r\n\r\n1\r\nb\r\n0\r\n\r\n",
  request("/get/order"),
].join("");
const RESULTS = ["OK", DISGUISED.length, DISGUISED.length + 5, `${DISGUISED}\r\n\r\nb`].map(
  (result) => JSON.stringify({ result }),
);

it("pipelined requests run in order, wherever their input is split", async () => {
  const socket = await open();
  for (let at = 0; at < PIPELINE.length; at++) {
    socket.write(PIPELINE.slice(0, at));
    await nextTurn();
    await nextTurn();
    socket.write(PIPELINE.slice(at));
    expect(await read(socket, 4), `split at ${at}`).toEqual(RESULTS);
  }
});

it("the requests of a connection share a client", async () => {
  const before = await info("total_connections_received");
  const socket = await open();
  socket.write(request("/ping").repeat(100));
  await read(socket, 100);
  // The first request has a client of its own, and a pause of a second closes the shared client.
  expect((await info("total_connections_received")) - before).toBeLessThan(50);
});

it("a client that closes its side after a pipeline gets all responses", async () => {
  const socket = await open();
  socket.end(PIPELINE.repeat(5));
  expect(await read(socket, Number.POSITIVE_INFINITY)).toEqual(Array(5).fill(RESULTS).flat());
});

it("no request runs after one that closes the connection", async () => {
  const socket = await open();
  socket.write(request("/ping", "", "Connection: close\r\n") + request("/set/late/1"));
  expect(await read(socket, 2)).toEqual(['{"result":"PONG"}']);
  expect(await node.get("late")).toBeUndefined();
});

it("an unread response counts, and the next request waits until it has been sent", async () => {
  const value = unfriendlyBytes(1, 250_000);
  await node.set("page", value);
  const before = await info("cmdstat_get:calls");
  const socket = await open();
  socket.write(request("/get/page", "", "Upstash-Response-Format: resp2\r\n").repeat(200));
  await until(async () => (await info("mem_clients_normal")) > value.length);
  // The socket buffers take some of the responses.
  expect((await settled("cmdstat_get:calls")) - before).toBeLessThan(160);
  expect(await info("mem_clients_normal")).toBeLessThan(2 * value.length);
  const expected = `$${value.length}\r\n${value.toString("latin1")}\r\n`;
  expect((await read(socket, 200)).filter((body) => body === expected)).toHaveLength(200);
});

it("requests after a blocking command count, and are read only within the budget", async () => {
  const socket = await open();
  const body = unfriendlyBytes(2, MIB).toString("latin1");
  socket.write(request("/blpop/jobs/50") + request("/set/upload", body).repeat(8), "latin1");
  await until(async () => (await info("mem_clients_normal")) > BUDGET / 4);
  expect(await settled("mem_clients_normal")).toBeLessThan(BUDGET);
  expect(await node.get("upload")).toBeUndefined();
  await node.execute(["RPUSH", "jobs", "job"]);
  expect(await read(socket, 9)).toEqual([
    '{"result":["jobs","job"]}',
    ...Array(8).fill('{"result":"OK"}'),
  ]);
});

it("requests to the HTTP endpoints count while they wait", async () => {
  const socket = await open(node.statsAddress!.port);
  socket.write(request("/metrics").repeat(10_000));
  await until(async () => (await info("mem_clients_normal")) > 100_000);
});

it("a request with very many headers is refused", async () => {
  const socket = await open();
  socket.write(request("/ping", "", "a: b\r\n".repeat(200)));
  expect(await read(socket, 1)).toEqual([expect.stringContaining("more than 200 headers")]);
});

it("incomplete WebSocket messages are read only within the budget, and then complete", async () => {
  const upgrade = `Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${"A".repeat(22)}==\r\n`;
  const command = Buffer.from(`*3\r\n$3\r\nSET\r\n$1\r\nw\r\n$${MIB}\r\n${"x".repeat(MIB)}\r\n`);
  // The head of a binary frame with a length of 64 bits, and a mask of zeros.
  const head = Buffer.alloc(14);
  head.set([0x82, 0xff]);
  head.writeUInt32BE(command.length, 6);
  const clients = await Promise.all(Array.from({ length: 10 }, () => open()));
  for (const socket of clients) {
    socket.write(request("/", "", upgrade));
    await once(socket, "data");
  }
  const before = await info("cmdstat_set:calls");
  for (const socket of clients) socket.write(Buffer.concat([head, command.subarray(0, -1)]));
  // INFO counts all clients, so the node must first find the messages by itself.
  for (let turn = 0; turn < 200; turn++) await nextTurn();
  await until(async () => (await info("mem_clients_normal")) > BUDGET);
  expect(await settled("mem_clients_normal")).toBeLessThan(3 * BUDGET);
  for (const socket of clients) socket.write(command.subarray(-1));
  await until(async () => (await info("cmdstat_set:calls")) === before + 10);
});
