/**
 * Tests misbehaving WebSocket clients. Each gets a close reason, and the node counts the event and
 * keeps running.
 */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import type { Logger } from "../../../src/base/logger.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { Random } from "../../fuzz/random.ts";
import { until } from "../helpers/until.ts";

const free = { host: "127.0.0.1", port: 0 };
const MESSAGE_BYTES = 65_536;

const warnings: string[] = [];
const quiet = () => {};
const log = {
  debug: quiet,
  info: quiet,
  warn: (text: string) => warnings.push(text),
  error: quiet,
};

async function startNode(options: CreateNodeOptions = {}): Promise<Node> {
  return createNode({
    listen: free,
    webListen: free,
    statsListen: free,
    webMessageBytes: MESSAGE_BYTES,
    log: log as Logger,
    ...options,
  });
}

let node: Node;
beforeAll(async () => {
  node = await startNode();
});
afterAll(() => node.close());

async function openSocket({ webAddress }: Node): Promise<WebSocket> {
  const socket = new WebSocket(`ws://127.0.0.1:${webAddress!.port}`);
  onTestFinished(() => socket.terminate());
  socket.on("error", quiet);
  await once(socket, "open");
  return socket;
}

/** Code and text with which a WebSocket is closed. */
async function closingOf(socket: WebSocket): Promise<[number, string]> {
  const [code, text] = await once(socket, "close");
  return [code, String(text)];
}

async function closedWith(code: number, { statsAddress }: Node): Promise<number> {
  const page = await (await fetch(`http://127.0.0.1:${statsAddress!.port}/metrics`)).text();
  return Number(
    new RegExp(`ringlet_web_sockets_closed_total{code="${code}"} (\\d+)`).exec(page)![1],
  );
}

describe("a WebSocket is closed with a code and a reason, counted and logged if it sends", () => {
  it.each([
    ["text", "PING\r\n", 1003, "only binary messages are accepted"],
    ["a message that is too long", Buffer.alloc(MESSAGE_BYTES + 1), 1009, ""],
    [
      "an invalid request",
      Buffer.from("*x\r\n"),
      1007,
      "the last reply says what is wrong with the request",
    ],
  ])("%s", async (_, message, code, text) => {
    const before = await closedWith(code, node);
    const socket = await openSocket(node);
    const closing = closingOf(socket);
    socket.send(message);
    expect(await closing).toEqual([code, text]);
    expect(await closedWith(code, node)).toBe(before + 1);
    expect(warnings).toContainEqual(
      expect.stringContaining(`Closed a WebSocket of 127.0.0.1 (${code})`),
    );
  });
});

describe("a WebSocket's close frame reports", () => {
  it("that the node shuts down, after its replies", async () => {
    const stopping = await startNode();
    onTestFinished(() => stopping.close());
    const socket = await openSocket(stopping);
    const closing = closingOf(socket);
    socket.send(Buffer.from("PING\r\n"));
    expect(String((await once(socket, "message"))[0])).toBe("+PONG\r\n");
    expect(await stopping.drain()).toBe(0);
    expect(await closing).toEqual([1001, "the node is shutting down"]);
  });

  it("that there are too many clients", async () => {
    const small = await startNode({ maxclients: 1 });
    onTestFinished(() => small.close());
    const other = connect(small.address.port, "127.0.0.1");
    onTestFinished(() => void other.destroy());
    await until(() => small.served.clientCount === 1);
    expect(await closingOf(await openSocket(small))).toEqual([
      1013,
      "too many clients are connected",
    ]);
  });

  it("that it was idle for too long", async () => {
    const impatient = await startNode({ timeout: 1 });
    onTestFinished(() => impatient.close());
    expect(await closingOf(await openSocket(impatient))).toEqual([
      3008,
      "nothing was sent for too long",
    ]);
  });

  it("that it did not read its replies, once it reads again", async () => {
    const strict = await startNode({ outputLimit: MESSAGE_BYTES, stalledRequestMs: 100 });
    onTestFinished(() => strict.close());
    await strict.set("long", "x".repeat(1_000_000));
    const socket = await openSocket(strict);
    const closing = closingOf(socket);
    socket.pause();
    socket.send(Buffer.from("GET long\r\n".repeat(100)));
    await until(async () => (await closedWith(1008, strict)) === 1);
    socket.resume();
    expect(await closing).toEqual([1008, "replies were not read"]);
  });
});

it("a WebSocket that floods the node is throttled, and receives all replies", async () => {
  const slow = await startNode({ clientCommandsPerSecond: 10_000, clientBurstMs: 100 });
  onTestFinished(() => slow.close());
  const socket = await openSocket(slow);
  let replies = 0;
  socket.on("message", (bytes: Buffer) => {
    replies += bytes.length / "+PONG\r\n".length;
  });
  for (let i = 0; i < 10; i++) socket.send(Buffer.from("PING\r\n".repeat(1000)));
  await until(() => replies === 10_000);
  const { port } = slow.statsAddress!;
  const page = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  expect(page).toMatch(/ringlet_clients_slowed_total [1-9]/);
});

const UPGRADE = [
  ...["GET / HTTP/1.1", "host: localhost", "connection: upgrade", "upgrade: websocket"],
  ...["sec-websocket-version: 13", "sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==", "", ""],
].join("\r\n");

/** A socket that has begun a WebSocket and now sends what it likes. */
async function openRaw(head = UPGRADE, { webAddress } = node): Promise<Socket> {
  const socket = connect(webAddress!.port, "127.0.0.1");
  onTestFinished(() => void socket.destroy());
  socket.on("error", quiet);
  socket.write(head);
  await once(socket, "data");
  return socket;
}

describe("the node keeps serving", () => {
  it.each(["//[", "http://[/", "/%", "*"])(
    "when a WebSocket upgrade requests the path %s",
    async (path) => {
      await openRaw(UPGRADE.replace("GET /", `GET ${path}`));
      expect(await node.execute(["PING"])).toBe("PONG");
    },
  );

  it("when frames are random bytes", async () => {
    const random = new Random(11);
    const sockets = await Promise.all(Array.from({ length: 50 }, () => openRaw()));
    for (const socket of sockets) {
      socket.end(Uint8Array.from({ length: random.between(1, 5000) }, () => random.below(256)));
    }
    await Promise.all(sockets.map((socket) => socket.closed || once(socket, "close")));
    expect(await node.execute(["PING"])).toBe("PONG");
  });

  it("when a frame declares a length of 2^63 bytes", async () => {
    const socket = await openRaw();
    const closed = once(socket, "close");
    socket.write(Buffer.from([0x82, 0xff, 0x7f, ...Array(7).fill(0xff), 1, 2, 3, 4]));
    await closed;
    expect(await node.execute(["PING"])).toBe("PONG");
  });

  it("when a message has too many fragments", async () => {
    const socket = await openRaw();
    const closed = once(socket, "close");
    const part = (opcode: number) => [opcode, 0x80, 0, 0, 0, 0];
    socket.write(Buffer.from([...part(2), ...Array(2000).fill(part(0)).flat()]));
    await closed;
    expect(await node.execute(["PING"])).toBe("PONG");
  });

  it("when a client sends pings and never reads the pongs", async () => {
    const socket = await openRaw();
    socket.pause();
    const ping = Buffer.concat([Buffer.from([0x89, 0xfd, 0, 0, 0, 0]), Buffer.alloc(125)]);
    const many = Buffer.concat(Array(10_000).fill(ping));
    for (let i = 0; i < 20 && !socket.destroyed; i++) socket.write(many);
    expect(await node.execute(["PING"])).toBe("PONG");
  });

  it("when incomplete messages exceed the in-flight budget", async () => {
    const small = await startNode({ inFlightBudget: 1024 ** 2, stalledRequestMs: 100 });
    onTestFinished(() => small.close());
    const half = Buffer.from([0x82, 0xfe, 0xff, 0xff, 0, 0, 0, 0, ...Buffer.alloc(60_000)]);
    const sockets = await Promise.all(Array.from({ length: 40 }, () => openRaw(UPGRADE, small)));
    for (const socket of sockets) socket.write(half);
    await until(() => small.served.clientCount * half.length <= 1024 ** 2);
    expect(await small.execute(["PING"])).toBe("PONG");
  });

  it("when many clients send only half a frame", async () => {
    const half = Buffer.from([0x82, 0xfe, 0xff, 0xff, 0, 0, 0, 0, ...Buffer.alloc(30_000)]);
    const sockets = await Promise.all(Array.from({ length: 100 }, () => openRaw()));
    for (const socket of sockets) socket.write(half);
    expect(await node.execute(["PING"])).toBe("PONG");
    for (const socket of sockets) socket.destroy();
    await until(() => node.served.clientCount <= 1);
  });
});
