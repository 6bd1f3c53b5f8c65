/** Tests tickets on a real node over TCP, HTTP and WebSockets, including expiry and key removal. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { createClient } from "@redis/client";
import { Redis as UpstashRedis } from "@upstash/redis";
import { Redis } from "ioredis";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { type Issuer, issuerOf } from "../../unit/server/tickets/issuer.ts";
import { startNode } from "../helpers/harness.ts";
import { serveInProcess } from "../helpers/in-process.ts";
import { runInProcess } from "../helpers/run-in-process.ts";

const free = { host: "127.0.0.1", port: 0 };
const ringlet = { read: ["room:*"], write: ["room:7:*"] };

const directory = mkdtempSync(join(tmpdir(), "ringlet-tickets-"));
const keys = join(directory, "keys.json");
let issuer: Issuer;
let node: Node;

const inSeconds = (seconds: number) => Date.now() / 1000 + seconds;
const ticketFor = (seconds: number, claims: object = { ringlet }) =>
  issuer.sign({ exp: inSeconds(seconds), ...claims });

beforeAll(async () => {
  issuer = await issuerOf("EdDSA");
  writeFileSync(keys, JSON.stringify({ keys: [issuer.jwk] }));
  node = await createNode({ ticketKeys: keys, listen: free, webListen: free });
});

afterAll(async () => {
  await node.close();
  rmSync(directory, { recursive: true });
});

describe("a ticket limits the reads and writes of", () => {
  const refused = /NOPERM .* it allows reading room:\* and writing room:7:\*/;

  it("ioredis", async () => {
    const client = new Redis({
      port: node.address.port,
      password: await ticketFor(60),
      enableReadyCheck: false,
    });
    onTestFinished(() => client.disconnect());
    expect(await client.set("room:7:ann", "here")).toBe("OK");
    expect(await client.get("room:7:ann")).toBe("here");
    await expect(client.set("room:8", "here")).rejects.toThrow(refused);
    await expect(client.flushall()).rejects.toThrow(refused);
    await expect(client.multi().get("room:7:ann").get("roof").exec()).rejects.toThrow(/EXECABORT/);
  });

  it("node-redis, which sends it with HELLO", async () => {
    const client = createClient({
      RESP: 3,
      password: await ticketFor(60),
      socket: { port: node.address.port },
    });
    onTestFinished(() => client.destroy());
    await client.connect();
    expect(await client.set("room:7:bob", "here")).toBe("OK");
    await expect(client.keys("*")).rejects.toThrow(refused);
    expect(await client.keys("room:7:b*")).toEqual(["room:7:bob"]);
  });

  it("the Upstash client, which sends it as its token", async () => {
    const url = `http://127.0.0.1:${node.webAddress!.port}`;
    const client = new UpstashRedis({ url, token: await ticketFor(60), retry: false });
    expect(await client.set("room:7:eve", "here")).toBe("OK");
    await expect(client.get("roof")).rejects.toThrow(refused);
  });
});

/** A WebSocket that has sent commands. */
async function openSocket(...commands: readonly string[]): Promise<WebSocket> {
  const socket = new WebSocket(`ws://127.0.0.1:${node.webAddress!.port}`);
  onTestFinished(() => socket.terminate());
  await once(socket, "open");
  socket.send(Buffer.from(commands.map((command) => `${command}\r\n`).join("")));
  return socket;
}

/** Returns the text received until it ends with `end`. */
async function textOf(socket: WebSocket, end = "\r\n"): Promise<string> {
  let text = "";
  const take = (bytes: unknown) => {
    text += bytes;
  };
  socket.on("message", take);
  while (!text.endsWith(end)) await once(socket, "message");
  socket.off("message", take);
  return text;
}

const REFUSED = "the ticket is refused, or has expired";

describe("a WebSocket", () => {
  it("needs a ticket even if it connects from this machine", async () => {
    expect(await textOf(await openSocket("GET room:7"))).toMatch(/^-NOAUTH /);
  });

  it("is closed when its ticket expires, after its replies", async () => {
    const socket = await openSocket(`AUTH ${await ticketFor(1)}`, "PING");
    const closed = once(socket, "close");
    expect(await textOf(socket, "PONG\r\n")).toBe("+OK\r\n+PONG\r\n");
    expect(await closed).toEqual([3000, Buffer.from(REFUSED)]);
  });

  it("stays open if it authenticates with a new ticket", async () => {
    const socket = await openSocket(`AUTH ${await ticketFor(1)}`, `AUTH ${await ticketFor(60)}`);
    let [text, isClosed] = ["", false];
    socket.on("message", (bytes) => {
      text += bytes;
    });
    socket.on("close", () => {
      isClosed = true;
    });
    const shortLived = await openSocket(`AUTH ${await ticketFor(1.5)}`);
    await once(shortLived, "close");
    expect([text, isClosed]).toEqual(["+OK\r\n+OK\r\n", false]);
  });

  it("is closed with the reason if its ticket is invalid", async () => {
    const socket = await openSocket(`AUTH ${await ticketFor(-1)}`, "GET room:7");
    const closed = once(socket, "close");
    expect(await textOf(socket)).toBe("-WRONGPASS the ticket has expired\r\n");
    expect(await closed).toEqual([3000, Buffer.from(REFUSED)]);
  });
});

it("ringlet serve reloads --ticket-keys on SIGHUP, and disconnects clients whose key was removed", async () => {
  const file = join(directory, "changing.json");
  writeFileSync(file, JSON.stringify(issuer.jwk));
  const served = await startNode({ flags: ["--ticket-keys", file] });
  const open = (password: string) => {
    const client = new Redis({
      enableReadyCheck: false,
      port: served.port,
      password,
      retryStrategy: () => null,
    });
    client.on("error", () => {});
    onTestFinished(() => client.disconnect());
    return client;
  };
  const client = open(await ticketFor(60));
  expect(await client.get("room:7")).toBeNull();
  const next = await issuerOf("ES256");
  writeFileSync(file, JSON.stringify(next.jwk));
  served.process.kill("SIGHUP");
  await once(client, "close");
  const renewed = open(await next.sign({ exp: inSeconds(60), ringlet }));
  expect(await renewed.get("room:7")).toBeNull();
});

it("a node uses its own key from a key set that also has unsupported keys", async () => {
  const file = join(directory, "set.json");
  const rsa = { kty: "RSA", kid: "login", use: "sig", alg: "RS256", n: "AQAB", e: "AQAB" };
  writeFileSync(file, JSON.stringify({ keys: [rsa, issuer.jwk] }));
  const served = await serveInProcess({ flags: ["--ticket-keys", file] });
  expect(served.stderr).toMatch(/"keys":"login: [^"]*RSA/);
  const password = await ticketFor(60);
  const client = new Redis({ port: served.port, password, enableReadyCheck: false });
  onTestFinished(() => client.disconnect());
  expect(await client.get("room:7")).toBeNull();
});

it("a node with the same secret accepts a ticket from examples/ticket.mjs", async () => {
  const file = join(directory, "secret");
  writeFileSync(file, `${"0123456789abcdef".repeat(4)}\n`);
  const example = fileURLToPath(new URL("../../../examples/ticket.mjs", import.meta.url));
  const password = execFileSync(process.execPath, [example, file], { encoding: "utf8" }).trim();
  const served = await createNode({ ticketKeys: file, listen: free });
  onTestFinished(() => served.close());
  const client = new Redis({ port: served.address.port, password, enableReadyCheck: false });
  onTestFinished(() => client.disconnect());
  expect(await client.set("room:7:ann", "here")).toBe("OK");
  await expect(client.set("room:7:bob", "here")).rejects.toThrow(/NOPERM/);
});

it.each([
  ["a missing key file", "nowhere.json", undefined, /cannot be read/],
  ["a short secret", "short", "secret", /at least 32 bytes/],
])("ringlet serve does not start with %s", async (_, name, content, reason) => {
  const file = join(directory, name);
  if (content !== undefined) writeFileSync(file, content);
  const ended = await runInProcess(["serve", "--listen", "127.0.0.1:0", "--ticket-keys", file]);
  expect([ended.code, ended.stderr]).toEqual([2, expect.stringMatching(reason)]);
});
