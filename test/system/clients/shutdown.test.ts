// Tests that every command is answered or not run when a node drains, on each listener.
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { CLOSE_GRACE_MS } from "../../../src/runtime/node/net/tcp-stream.ts";
import { until } from "../helpers/until.ts";
import { type StrictOptions, startNodes } from "../strict/targets.ts";

const ANY = "127.0.0.1:0";

async function start(members: number, options: StrictOptions = {}): Promise<Node[]> {
  const nodes = await startNodes(members, { webListen: ANY, memcachedListen: ANY, ...options });
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  return nodes;
}

/** Connects a client that can still send after the node has closed its side. */
async function open(address: { host: string; port: number }) {
  const socket = connect({ ...address, allowHalfOpen: true, noDelay: true });
  onTestFinished(() => void socket.destroy());
  const client = { socket, text: "", ended: once(socket, "end") };
  socket.setEncoding("latin1").on("data", (text: string) => (client.text += text));
  await once(socket, "connect");
  return client;
}

const post = (node: Node, path: string, body: unknown) =>
  fetch(`http://127.0.0.1:${node.webAddress!.port}${path}`, {
    method: "POST",
    body: JSON.stringify(body),
  });

const untilBlocked = ({ served }: Node) => until(() => served.dispatcher.clients.blocked === 1);

/** Reads a key of a standalone node that no longer accepts clients. */
function has({ served }: Node, key: string): boolean {
  const { store } = served.node;
  return store.databases[0]!.peek(store.place(new TextEncoder().encode(key))) !== 0;
}

describe.each([
  ["a ring", { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" }],
  ["strict databases", { strict: "all" }],
] as const)("a member of %s", (_, options) => {
  it("answers every command that it runs while clients keep sending, on each listener", async () => {
    const [other, node] = (await start(3, options)) as [Node, Node];
    await other.execute(["MSET", "resp", "0", "memcached", "0", "socket", "0", "http", "0"]);
    const [resp, memcached] = [await open(node.address), await open(node.memcachedAddress!)];
    const webSocket = new WebSocket(`ws://127.0.0.1:${node.webAddress!.port}/`);
    let messages = "";
    webSocket.on("message", (data) => (messages += String(data)));
    await once(webSocket, "open");
    const closed = once(webSocket, "close");
    const send = () => {
      resp.socket.write("INCR resp\r\n");
      memcached.socket.write("incr memcached 1\r\n");
      webSocket.send(Buffer.from("INCR socket\r\n"));
    };
    const sending = setInterval(send, 1);
    onTestFinished(() => clearInterval(sending));
    let responses = 0;
    const requests = (async () => {
      for (;;) {
        const response = await post(node, "/", ["INCR", "http"]);
        if (!response.ok) return [response.status, await response.text()];
        responses++;
      }
    })();
    const counts = () =>
      [resp.text, memcached.text, messages].map((text) => text.split("\n").length - 1);
    await until(() => Math.min(...counts(), responses) > 2);
    const drained = node.drain();
    await Promise.all([resp.ended, memcached.ended, closed]);
    clearInterval(sending);
    send();
    resp.socket.end();
    memcached.socket.end();
    expect(await drained).toBe(0);
    expect(await requests).toEqual([503, expect.stringContaining("ERR the node is shutting down")]);
    await node.close();
    const values = ["resp", "memcached", "socket", "http"].map((key) =>
      other.execute(["INCRBY", key, 0]),
    );
    expect((await Promise.all(values)).map(Number)).toEqual([...counts(), responses]);
  });
});

describe("a standalone node that drains", () => {
  it("does not run a command that arrives after the last reply", async () => {
    const [node] = (await start(1)) as [Node];
    node.served.dispatcher.pause.begin(60_000, "write");
    const client = await open(node.address);
    client.socket.write("INCR first\r\nINCR second\r\n");
    await untilBlocked(node);
    const drained = node.drain();
    node.served.dispatcher.pause.end();
    await client.ended;
    client.socket.end("INCR late\r\n");
    expect([await drained, client.text, has(node, "late")]).toEqual([0, ":1\r\n:1\r\n", false]);
  });

  it("starts no buffered command after a third of the timeout", async () => {
    const [node] = (await start(1, { drainTimeoutMs: 3000 })) as [Node];
    node.served.dispatcher.pause.begin(60_000, "write");
    const client = await open(node.address);
    client.socket.write("INCR first\r\nINCR second\r\n");
    await untilBlocked(node);
    const drained = node.drain();
    await sleep(1010);
    node.served.dispatcher.pause.end();
    await client.ended;
    client.socket.end();
    await drained;
    expect([client.text, has(node, "second")]).toEqual([":1\r\n", false]);
  });

  it("returns the replies of an HTTP pipeline up to its blocked command", async () => {
    const [node] = (await start(1)) as [Node];
    const commands = [
      ["INCR", "first"],
      ["BLPOP", "queue", 50],
      ["INCR", "second"],
    ];
    const response = post(node, "/pipeline", commands);
    await untilBlocked(node);
    await node.drain();
    const notRun = { error: "ERR the node is shutting down; the command was not run" };
    expect(await (await response).json()).toEqual([{ result: 1 }, notRun, notRun]);
    expect(has(node, "second")).toBe(false);
    expect((await post(node, "/pipeline", commands)).status).toBe(503);
  });

  it("delivers large replies to slow readers", async () => {
    const [node] = (await start(1, { drainTimeoutMs: 60_000 })) as [Node];
    const sizes = { resp: 1024 ** 2, http: 16 * 1024 ** 2, socket: 16 * 1024 ** 2 };
    for (const [key, size] of Object.entries(sizes))
      await node.execute(["SETRANGE", key, 0, "x".repeat(size)]);
    const [resp, http] = [await open(node.address), await open(node.webAddress!)];
    const webSocket = new WebSocket(`ws://127.0.0.1:${node.webAddress!.port}/`);
    let messages = "";
    webSocket.on("message", (data) => (messages += String(data)));
    await once(webSocket, "open");
    const closed = once(webSocket, "close");
    for (const reader of [resp.socket, http.socket, webSocket]) reader.pause();
    resp.socket.write("GETDEL resp\r\n");
    http.socket.write("GET /getdel/http HTTP/1.1\r\nhost: localhost\r\n\r\n");
    webSocket.send(Buffer.from("GETDEL socket\r\n"));
    await until(() => Object.keys(sizes).every((key) => !has(node, key)));
    const stopped = node.drain().then(() => node.close());
    // Input that reaches a closed socket would reset the connection.
    for (let step = 0; step < 6; step++) {
      resp.socket.write("PING\r\n");
      await sleep(CLOSE_GRACE_MS / 5);
    }
    for (const reader of [resp.socket, http.socket, webSocket]) reader.resume();
    await resp.ended;
    resp.socket.end();
    await Promise.all([http.ended, closed, stopped]);
    const received = [resp.text, http.text, messages].map((text) => /xx+/.exec(text)![0].length);
    expect(received).toEqual(Object.values(sizes));
  });
});
