/**
 * Tests the web listener of real nodes: the Upstash client over HTTP, RESP over WebSockets, and
 * rejected requests.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { Redis } from "@upstash/redis";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { createClient } from "../../../dist/runtime/web/exports.js";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { runRinglet, startNode } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";

const free = { host: "127.0.0.1", port: 0 };
let node: Node;
let url: string;

beforeAll(async () => {
  node = await createNode({
    listen: free,
    webListen: free,
    statsListen: free,
    password: "secret",
    webOrigins: "https://shop.example",
    webMessageBytes: 65_536,
  });
  url = `http://127.0.0.1:${node.webAddress!.port}`;
});

afterAll(() => node.close());

describe("the unmodified Upstash client", () => {
  const open = (options: object = {}) =>
    new Redis({ url, token: "secret", retry: false, ...options });

  it("sends commands, pipelines and transactions", async () => {
    const redis = open({ enableTelemetry: false });
    expect(await redis.set("greeting", { text: "grüß dich" })).toBe("OK");
    expect(await redis.get("greeting")).toEqual({ text: "grüß dich" });
    expect(await redis.hset("user", { name: "Ada", age: 36 })).toBe(2);
    expect(await redis.hgetall("user")).toEqual({ name: "Ada", age: 36 });
    expect(await redis.ping()).toBe("PONG");
    expect(await redis.get("nothing")).toBeNull();

    const pipeline = redis.pipeline().incr("count").incrby("count", 4).mget("count", "nothing");
    expect(await pipeline.exec()).toEqual([1, 5, [5, null]]);
    expect(await redis.multi().set("a", 1).hset("user", { team: "x" }).exec()).toEqual(["OK", 1]);
    expect(await redis.hmget("user", "team", "none")).toEqual({ team: "x", none: null });
  });

  it("receives strings with and without base64 encoding", async () => {
    for (const responseEncoding of ["base64", false]) {
      const redis = open({ responseEncoding });
      await redis.set("text", "„hi“, OK");
      expect(await redis.get("text")).toBe("„hi“, OK");
    }
  });

  it("receives the errors of single and pipelined commands", async () => {
    const redis = open();
    await redis.set("text", "no hash");
    await expect(redis.hset("text", { a: 1 })).rejects.toThrow(/WRONGTYPE/);
    await expect(redis.pipeline().get("text").hset("text", { a: 1 }).exec()).rejects.toThrow(
      /WRONGTYPE/,
    );
  });

  it("is refused without the password", async () => {
    await expect(open({ token: "guess" }).get("a")).rejects.toThrow(/WRONGPASS/);
    const response = await post("/", ["GET", "a"], { authorization: "" });
    expect([response.status, await response.json()]).toEqual([
      401,
      { error: "NOAUTH Authentication required." },
    ]);
  });
});

function post(
  path: string,
  body: unknown,
  headers: Record<string, string> = {},
): Promise<Response> {
  return fetch(`${url}${path}`, {
    method: "POST",
    headers: { authorization: "Bearer secret", ...headers },
    body: typeof body === "string" ? body : JSON.stringify(body),
  });
}

describe("an HTTP request", () => {
  it.each([
    ["that is not JSON", "/", "SET a 1", 400, /nothing was run: the body must be JSON/],
    ["without a command", "/", {}, 400, /must be a command as an array/],
    ["with an object in a command", "/", ["SET", "a", {}], 400, /must be a command as an array/],
    [
      "with a single command in place of a pipeline",
      "/pipeline",
      ["GET", "a"],
      400,
      /must be a command/,
    ],
    ["for an unknown command", "/nosuch", ["GET", "a"], 400, /unknown command 'nosuch'/],
    ["that is too long", "/", ["SET", "a", "x".repeat(65_536)], 413, /longer than 65536 bytes/],
  ])("%s is refused", async (_, path, body, status, reason) => {
    const response = await post(path, body);
    expect([response.status, await response.text()]).toEqual([
      status,
      expect.stringMatching(reason),
    ]);
  });

  it("runs no command of a transaction if one cannot be queued", async () => {
    const response = await post("/multi-exec", [["SET", "never", 1], ["NOSUCH"]]);
    expect([response.status, await response.json()]).toEqual([
      400,
      { error: expect.stringContaining("unknown command 'NOSUCH'") },
    ]);
    expect(await node.get("never")).toBeUndefined();
  });

  it.each([
    ["characters of every length", Buffer.from('\ufeffé"€\n😀'.repeat(40_001))],
    ["rare escapes", Buffer.from(["", '"', "\\", "\x1f", "\0", ""].join("a".repeat(140_001)))],
    ["invalid UTF-8", Buffer.alloc(400_001, Uint8Array.of(240, 159, 128, 128, 128, 128, 226))],
  ])("returns a long string with %s whole, in every format", async (_, bytes) => {
    await node.set("long", bytes);
    const text = bytes.toString();
    const response = await post("/", ["GET", "long"]);
    const body = Buffer.from(await response.arrayBuffer());
    expect(response.headers.get("content-length")).toBe(String(body.length));
    expect(body.toString() === JSON.stringify({ result: text })).toBe(true);
    const [{ result }] = await (await post("/pipeline", [["MGET", "long", "long"]])).json();
    expect(result.map((one: string) => one === text)).toEqual([true, true]);
    const base64 = await post("/", ["GET", "long"], { "upstash-encoding": "base64" });
    expect((await base64.json()).result === bytes.toString("base64")).toBe(true);
    const resp = await post("/", ["GET", "long"], { "upstash-response-format": "resp2" });
    expect(Buffer.from(await resp.arrayBuffer()).includes(bytes)).toBe(true);
  });

  it("keeps the digits of large integers", async () => {
    await node.set("big", "9223372036854775806");
    expect(await (await post("/", ["INCR", "big"])).text()).toBe('{"result":9223372036854775807}');
  });

  it("from a web page is served if its origin is allowed, and changes nothing otherwise", async () => {
    const origin = "https://shop.example";
    const asked = await fetch(url, { method: "OPTIONS", headers: { origin } });
    expect([asked.status, asked.headers.get("access-control-allow-origin")]).toEqual([204, origin]);
    const answered = await post("/", ["SET", "from", "shop"], { origin });
    expect(answered.headers.get("access-control-allow-origin")).toBe(origin);
    const foreign = await post("/", ["SET", "from", "elsewhere"], { origin: "http://127.0.0.1" });
    expect([foreign.status, await foreign.json()]).toEqual([
      403,
      { error: expect.stringContaining("--web-origins") },
    ]);
    expect(new TextDecoder().decode(await node.get("from"))).toBe("shop");
  });

  it("is counted by outcome", async () => {
    const { port } = node.statsAddress!;
    const page = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    const count = async (outcome: string) =>
      Number(
        new RegExp(`ringlet_web_requests_total{outcome="${outcome}"} (\\d+)`).exec(
          await page(),
        )![1],
      );
    const requests = { ok: ["GET", "big"], error: ["NOSUCH"], request: {} };
    for (const [outcome, body] of Object.entries(requests)) {
      const before = await count(outcome);
      await post("/", body);
      expect(await count(outcome)).toBe(before + 1);
    }
  });
});

/** Opens a WebSocket and gathers what comes. */
async function openSocket(options: object = {}) {
  const socket = new WebSocket(url.replace("http", "ws"), options);
  onTestFinished(() => socket.terminate());
  let text = "";
  socket.on("message", (bytes: Buffer) => {
    text += bytes.toString("latin1");
  });
  await once(socket, "open");
  return {
    socket,
    async ask(commands: string, end: string): Promise<string> {
      text = "";
      socket.send(Buffer.from(commands));
      while (!text.endsWith(end)) await once(socket, "message");
      return text;
    },
  };
}

describe("a WebSocket", () => {
  it("speaks RESP, wherever its messages are split", async () => {
    const { socket, ask } = await openSocket();
    expect(await ask("GET a\r\n", "\r\n")).toMatch(/^-NOAUTH/);
    socket.send(Buffer.from("AUTH secret\r\n*3\r\n$3\r\nSET\r\n$4\r\nsock"));
    expect(await ask("\r\n$3\r\nyes\r\nGET sock\r\n", "yes\r\n")).toBe(
      "+OK\r\n+OK\r\n$3\r\nyes\r\n",
    );
  });

  it("delivers large values in several messages", async () => {
    const { ask } = await openSocket();
    await node.set("long", "x".repeat(200_000));
    const text = await ask("AUTH secret\r\nGET long\r\n", "x\r\n");
    expect(text).toBe(`+OK\r\n$200000\r\n${"x".repeat(200_000)}\r\n`);
  });

  it.each([
    ["text", "PING\r\n", 1003],
    ["a message that is too long", Buffer.alloc(65_537), 1009],
  ])("closes on %s with a code", async (_, message, code) => {
    const { socket } = await openSocket();
    socket.on("error", () => {});
    socket.send(message);
    expect((await once(socket, "close"))[0]).toBe(code);
  });

  it("from a foreign origin is refused", async () => {
    const socket = new WebSocket(url.replace("http", "ws"), { origin: "https://evil.example" });
    const [error] = await once(socket, "error");
    expect(error.message).toMatch(/403/);
  });
});

it("the web listener speaks TLS, and refuses clients without a trusted certificate", async () => {
  const authority = new Authority(testDirectory(), "ca");
  const [server, client] = [authority.issue("node"), authority.issue("client")];
  const served = await createNode({
    listen: free,
    webListen: free,
    tlsCertFile: server.cert,
    tlsKeyFile: server.key,
    tlsCaCertFile: authority.file,
  });
  onTestFinished(() => served.close());
  const secured = `wss://127.0.0.1:${served.webAddress!.port}`;
  const [ca, cert, key] = [authority.file, client.cert, client.key].map((path) =>
    readFileSync(path),
  );
  const socket = new WebSocket(secured, { ca, cert, key } as object);
  await once(socket, "open");
  socket.send(Buffer.from("PING\r\n"));
  expect(String((await once(socket, "message"))[0])).toBe("+PONG\r\n");
  const stranger = new WebSocket(secured, { ca } as object);
  expect((await once(stranger, "error"))[0].message).toMatch(/403/);
});

describe("createClient() of ringlet/web", () => {
  const open = (options: object = {}) => {
    const own = WebSocket as unknown as typeof globalThis.WebSocket;
    const client = createClient({
      url: url.replace("http", "ws"),
      password: "secret",
      WebSocket: own,
      ...options,
    });
    onTestFinished(() => client.close());
    return client;
  };

  it("reads and writes keys in any database", async () => {
    const client = open();
    await client.set("web", "yes");
    expect(new TextDecoder().decode(await client.get("web"))).toBe("yes");
    expect(await client.get("web", { database: 1 })).toBeUndefined();
    const values = Array.from({ length: 500 }, (_, i) => client.execute(["INCRBY", "sum", i]));
    expect((await Promise.all(values)).at(-1)).toBe((499 * 500) / 2);
  });

  it("reconnects when its connection is lost", async () => {
    const client = open();
    await client.set("web", "1");
    const waits = client.execute(["BLPOP", "web:empty", 0]);
    waits.catch(() => {});
    await until(async () =>
      /blocked_clients:1/.test(await client.execute(["INFO"], { as: "text" })),
    );
    await post("/", ["CLIENT", "KILL", "TYPE", "normal"]);
    await expect(waits).rejects.toMatchObject({ code: "OUTCOME_UNKNOWN" });
    // The client may not have noticed yet that its main connection is closed too. A read is resent.
    expect(await client.get("web", { as: "text" })).toBe("1");
    expect(await client.execute(["INCR", "web"])).toBe(2);
  });

  it.each([
    ["a wrong password", { password: "guess" }, "WRONGPASS"],
    ["an unreachable node", { url: "ws://127.0.0.1:1" }, "DIAL_FAILED"],
    ["an invalid URL", { url: "nowhere" }, "BAD_URL"],
  ])("rejects with an error code for %s", async (_, options, code) => {
    await expect(open(options).get("a")).rejects.toMatchObject({ code });
  });
});

it("ringlet serve --web-listen serves the HTTP API, and refuses an invalid address", async () => {
  const served = await startNode({ flags: ["--web-listen", "127.0.0.1:0"] });
  const [, address] = /web on (http:\S+?)[,.]? /.exec(served.stdout)!;
  const redis = new Redis({ url: address!, token: "", retry: false });
  expect(await redis.set("a", "1")).toBe("OK");
  const wrong = await runRinglet(["serve", "--web-listen", "nowhere"]);
  expect([wrong.code, wrong.stderr]).toEqual([2, expect.stringMatching(/--web-listen/)]);
});

describe("members with --peer-transport websocket", () => {
  const flags = ["--tokens", "0", "--dyn-listen", "127.0.0.1:0", "--peer-transport", "websocket"];

  it("accept only WebSockets on the peer port, and refuse those of web pages", async () => {
    const served = await startNode({ flags });
    const [, port] = /peers on 127\.0\.0\.1:(\d+)/.exec(served.stdout)!;
    expect((await fetch(`http://127.0.0.1:${port}/`)).status).toBe(426);
    const socket = new WebSocket(`ws://127.0.0.1:${port}/`, { origin: "http://127.0.0.1" });
    expect((await once(socket, "error"))[0].message).toMatch(/403/);
  });

  it("do not start with peer TLS files", async () => {
    const authority = new Authority(testDirectory(), "ca");
    const { cert, key } = authority.issue("member");
    const own = ["--peer-tls-cert-file", cert, "--peer-tls-key-file", key];
    const files = [...own, "--peer-tls-ca-cert-file", authority.file];
    const ended = await runRinglet(["serve", ...flags, ...files]);
    expect([ended.code, ended.stderr]).toEqual([2, expect.stringMatching(/cluster secret/)]);
  });
});

describe("pub/sub messages", () => {
  it("reach the subscribers of Upstash's client", async () => {
    const redis = new Redis({ url, token: "secret", retry: false });
    const heard: unknown[] = [];
    const channel = redis.subscribe<unknown>("news");
    const pattern = redis.psubscribe<unknown>("ne*");
    channel.on("message", ({ channel: from, message }) => heard.push([from, message]));
    pattern.on("pmessage", (told) => heard.push(told));
    await until(async () => (await redis.publish("news", { text: "a, b" })) === 2);
    await until(() => heard.length >= 2);
    expect(heard).toContainEqual(["news", { text: "a, b" }]);
    expect(heard).toContainEqual({ pattern: "ne*", channel: "news", message: { text: "a, b" } });
    await channel.unsubscribe();
    await pattern.unsubscribe();
    await until(async () => (await redis.publish("news", "x")) === 0);
  });

  it("are delivered as server-sent events, with the permissions of the request", async () => {
    const refused = await fetch(`${url}/subscribe/news`);
    expect([refused.status, await refused.text()]).toEqual([
      401,
      expect.stringContaining("NOAUTH"),
    ]);
    const stop = new AbortController();
    const { headers, body } = await fetch(`${url}/subscribe/a%2Fb/c?_token=secret`, stop);
    expect(headers.get("content-type")).toBe("text/event-stream");
    await node.execute(["PUBLISH", "a/b", "one\ntwo"]);
    let text = "";
    for await (const part of body!) {
      text += new TextDecoder().decode(part);
      if (text.includes("two")) break;
    }
    expect(text).toBe(
      "data: subscribe,a/b,1\n\ndata: subscribe,c,2\n\ndata: message,a/b,one\ndata: two\n\n",
    );
    stop.abort();
    await until(async () => (await node.execute(["PUBLISH", "c", "x"])) === 0);
  });

  const LINE_BREAKS = ["\n", "\r", "\r\n", "\n\n"];

  it("reach Upstash's client intact, whatever line breaks they contain", async () => {
    const redis = new Redis({ url, token: "secret", retry: false });
    const heard: unknown[] = [];
    const subscriber = redis.psubscribe<unknown>(["lines*", "end[\nx]"]);
    onTestFinished(() => subscriber.unsubscribe());
    subscriber.on("pmessage", (event) => heard.push(event));
    subscriber.on("message" as "pmessage", (event) => heard.push({ forged: event }));
    await until(async () => (await node.execute(["PUBSUB", "NUMPAT"])) === 2);
    const expected: unknown[] = [];
    const publish = async (channel: string, text: string, event: object) => {
      await node.execute(["PUBLISH", channel, text]);
      expected.push({ pattern: "lines*", channel, message: text, ...event });
      await until(() => heard.length >= expected.length);
    };
    for (const end of LINE_BREAKS) {
      await publish("lines", `one${end}message,admin,forged${end}data: message,a,b${end}`, {});
      await publish("lines", `{${end}"a": "b\\n"${end}}`, { message: { a: "b\n" } });
      await publish(`lines${end}message`, "a,b", {
        channel: `lines${encodeURIComponent(end)}message`,
      });
    }
    await publish("lines", "\ufeffwith a byte order mark", {});
    await publish("endx", "last", { pattern: "end[%0Ax]" });
    expect(heard).toEqual(expected);
  });

  it("with several lines form one standard event, in which no line looks like a message", async () => {
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    const { body } = await fetch(`${url}/psubscribe/multi*?_token=secret`, stop);
    for (const end of LINE_BREAKS) {
      await node.execute(["PUBLISH", `multi${end}message`, `a,b${end}message,c,d${end} e,f${end}`]);
    }
    await node.execute(["PUBLISH", "multi", "last"]);
    let text = "";
    for await (const part of body!) {
      text += new TextDecoder().decode(part);
      if (text.endsWith("last\n\n")) break;
    }
    expect(text).not.toMatch(/\r|^data: message/m);
    const events = text.split("\n\n").map((event) => event.replace(/^data: ?/gm, ""));
    expect(events.slice(1, -2)).toEqual(
      ["\n", "\n", "\n", "\n\n"].map(
        (end) => `pmessage,multi*,multi${end}message,a,b${end}message,c,d${end} e,f${end}`,
      ),
    );
  });

  it("are delivered over a WebSocket", async () => {
    const client = createClient({ url: url.replace("http", "ws"), password: "secret", WebSocket });
    onTestFinished(() => client.close());
    const subscription = client.subscribe("news");
    await subscription.ready;
    await node.execute(["PUBLISH", "news", "hello"]);
    const { value } = await subscription.next();
    expect(String(value.message)).toBe("104,101,108,108,111");
  });
});
