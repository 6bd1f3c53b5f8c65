// Clients that disconnect while a blocking command waits: in a Durable Object, on Deno and on Bun.
// Those two runtimes also have their own node:http.
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { describe, expect, it, onTestFinished, type TestContext } from "vitest";
import { testDirectory } from "../system/helpers/certificates.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { startNode } from "../system/helpers/harness.ts";
import { until } from "../system/helpers/until.ts";
import {
  ask,
  checkDisconnects,
  overHttp,
  overWebSocket,
  untilBlocked,
} from "../system/http-api/blocked-web-clients.ts";
import { inBun, inDeno, NODE_RIGHTS } from "./package/runtimes.ts";
import { workerStarter } from "./package/workerd.ts";

/** Starts a server on Deno or Bun, and resolves to the URL of its HTTP API. */
async function startIn(name: string, context: TestContext, flags: string[] = []): Promise<string> {
  const runtime = name === "Bun" ? inBun(context) : inDeno(context, testDirectory(), NODE_RIGHTS);
  const node = await startNode({ ...runtime, flags: ["--web-listen", "127.0.0.1:0", ...flags] });
  return /web on (http:\/\/127\.0\.0\.1:\d+)/.exec(node.stdout)![1]!;
}

it.for(["Deno", "Bun"])(
  "%s pops no element for a client that has disconnected",
  async (name, context) => {
    const url = await startIn(name, context);
    await checkDisconnects(url, overHttp(url));
    await checkDisconnects(url, await overWebSocket(url.replace("http", "ws"), "client"));
  },
);

it.for(["Deno", "Bun"])("%s serves the request after a refused body", async (name, context) => {
  const flags = ["--web-message-bytes", "1mb"];
  const { port } = new URL(await startIn(name, context, flags));
  const socket = connect(Number(port), "127.0.0.1");
  onTestFinished(() => void socket.destroy());
  const body = "x".repeat(2 * 1024 * 1024);
  socket.write(
    `POST /set/key HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n`,
  );
  socket.write(`${body}GET /ping HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`);
  expect(await text(socket)).toMatch(/^HTTP\/1.1 413 .*"PONG"/s);
});

describe("a Durable Object", () => {
  async function startObject(context: TestContext, flags: readonly string[] = []) {
    const script = fileURLToPath(new URL("../smoke/worker-blocking/worker.mjs", import.meta.url));
    const [port] = (await freePorts(1)) as [number];
    const start = await workerStarter(context, { script, port, flags, folder: testDirectory() });
    const worker = start();
    onTestFinished(async () => {
      worker.process.kill("SIGKILL");
      await worker.ended;
    });
    const url = `http://127.0.0.1:${port}`;
    await until(async () => (await ask(url, ["PING"]).catch(() => {})) === "PONG");
    return url;
  }

  it("pops no element for a client that has disconnected", async (context) => {
    const url = await startObject(context);
    await checkDisconnects(url, overHttp(url), false);
    await checkDisconnects(url, overHttp(url, { isPipeline: true }), false);
    for (const role of ["client", "edge"] as const) {
      await checkDisconnects(url, await overWebSocket(`${url.replace("http", "ws")}/client`, role));
    }
  });

  it("pops no element for a Worker that has exited", async (context) => {
    const url = await startObject(context);
    expect(await (await fetch(`${url}/abandon`)).text()).toBe("abandoned");
    const next = ask(url, ["BLPOP", "abandoned", 20]);
    await untilBlocked(url, 2);
    await ask(url, ["RPUSH", "abandoned", "job"]);
    expect(await next).toEqual(["abandoned", "job"]);
  });

  it("detects disconnected clients that request RESP replies, with enable_request_signal", async (context) => {
    const url = await startObject(context, ["enable_request_signal"]);
    const send = overHttp(url, { headers: { "upstash-response-format": "resp2" } });
    await checkDisconnects(url, send, false);
    const reply = send(["BLPOP", "queue", 50], context.signal);
    await untilBlocked(url, 1);
    await ask(url, ["RPUSH", "queue", "job"]);
    expect(await reply).toBe("*2\r\n$5\r\nqueue\r\n$3\r\njob\r\n");
  });

  it("serves each element once, and reports timeouts and errors", async (context) => {
    const url = await startObject(context);
    const gone = new AbortController();
    overHttp(url)(["BLPOP", "queue", 50], gone.signal).catch(() => {});
    await untilBlocked(url, 1);
    gone.abort();
    const replies = [1, 2].map(() => ask(url, ["BLPOP", "queue", 50]));
    await untilBlocked(url, 3);
    await ask(url, ["RPUSH", "queue", "first"]);
    await untilBlocked(url, 1);
    await ask(url, ["RPUSH", "queue", "second", "third"]);
    expect((await Promise.all(replies)).map(String).sort()).toEqual([
      "queue,first",
      "queue,second",
    ]);
    expect(await ask(url, ["LRANGE", "queue", 0, -1])).toEqual(["third"]);
    expect(await ask(url, ["BLPOP", "empty", 0.01])).toBeNull();

    await ask(url, ["SET", "string", "value"]);
    const moved = overHttp(url)(["BRPOPLPUSH", "source", "string", 50], context.signal);
    await untilBlocked(url, 1);
    await ask(url, ["RPUSH", "source", "job"]);
    expect(JSON.parse(await moved).error).toMatch(/^WRONGTYPE/);
  });

  it("ends the subscription of a client that has disconnected", async (context) => {
    const url = await startObject(context);
    const gone = new AbortController();
    const { body } = await fetch(`${url}/subscribe/news`, { signal: gone.signal });
    const { value } = await body!.getReader().read();
    expect(new TextDecoder().decode(value)).toBe("data: subscribe,news,1\n\n");
    gone.abort();
    await until(async () => (await ask(url, ["PUBLISH", "news", "hello"])) === 0);
  });
});
