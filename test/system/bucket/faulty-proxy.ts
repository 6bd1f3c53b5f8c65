// An HTTP proxy in front of a test's S3 server, which injects seeded faults and counts requests.
import { once } from "node:events";
import { Agent, createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { AwsV4Signer } from "aws4fetch";
import type { TestContext } from "vitest";
import { Random } from "../../../src/sim/random.ts";
import { SEED } from "../../seed.ts";
import { CREDENTIALS } from "./s3-servers.ts";

/**
 * - delay: forwards the request late, even if the client has given up or died.
 * - dropRequest, dropReply: closes the connection before or after the server has the request.
 * - fail, failAfter: replies with an error instead of forwarding, or after forwarding.
 * - blackhole: neither forwards nor replies.
 */
export type Fault = "delay" | "dropRequest" | "dropReply" | "fail" | "failAfter" | "blackhole";

const FAILURES = [
  [500, "InternalError"],
  [503, "SlowDown"],
  [409, "ConditionalRequestConflict"],
  [429, "TooManyRequests"],
] as const;

export class FaultyProxy {
  endpoint = "";
  /** The probability of each fault. A request gets at most one. */
  faults: Partial<Record<Fault, number>> = {};
  /** Chooses the fault of a request, such as "PUT" "/bucket/ringlet/ask", before `faults` does. */
  choose: ((method: string, path: string) => Fault | undefined) | undefined;
  maxDelayMs = 500;
  /** Makes the store ignore conditional writes. */
  stripsConditions = false;
  /** The requests received, by method. A listing counts as LIST, and not as GET. */
  readonly counts = { GET: 0, LIST: 0, PUT: 0, DELETE: 0 };
  /** The number of faults injected. */
  injected = 0;
  readonly #target: string;
  readonly #random: Random;
  /**
   * Opens a connection for each request. MinIO closes a connection without notice after it has
   * refused an upload, so a request that reused it would get a fault that no test has asked for.
   */
  readonly #agent = new Agent({ keepAlive: false });
  readonly #closing = new AbortController();
  readonly #server = createServer((incoming, response) => {
    this.#handle(incoming, response).catch(() => response.destroy());
  });

  private constructor(target: string, seed: number | string) {
    this.#target = target;
    this.#random = new Random(`proxy/${seed}`);
  }

  /** Starts a proxy without faults. It stops when the test finishes. */
  static async start(
    context: TestContext,
    target: { endpoint: string },
    seed: number | string = SEED,
  ): Promise<FaultyProxy> {
    const proxy = new FaultyProxy(target.endpoint, seed);
    const server = proxy.#server;
    await once(server.listen(0, "127.0.0.1"), "listening");
    proxy.endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    context.onTestFinished(() => {
      proxy.#closing.abort();
      server.close().closeAllConnections();
      proxy.#agent.destroy();
    });
    return proxy;
  }

  async #handle(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = "", url = "" } = incoming;
    this.counts[url.includes("list-type=") ? "LIST" : (method as "GET")]++;
    // Every request makes the same draws, so the faults depend only on the order of the requests.
    const drawn = this.#draw();
    const delayMs = this.#random.fraction() * this.maxDelayMs;
    const [status, code] = this.#random.pick(FAILURES);
    const fault = this.choose?.(method, url) ?? drawn;
    if (fault !== undefined) this.injected++;
    const fail = () => void response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`);

    const body = await buffer(incoming);
    if (fault === "blackhole") return;
    if (fault === "dropRequest") return void response.destroy();
    if (fault === "fail") return fail();
    if (fault === "delay") await sleep(delayMs);
    this.#closing.signal.throwIfAborted();
    const reply = await this.#forward(incoming, body);
    const replyBody = await buffer(reply);
    if (fault === "dropReply") return void response.destroy();
    if (fault === "failAfter") return fail();
    const { connection: _, ...headers } = reply.headers;
    response.writeHead(reply.statusCode!, headers).end(replyBody);
  }

  #draw(): Fault | undefined {
    let left = this.#random.fraction();
    for (const [fault, probability] of Object.entries(this.faults)) {
      left -= probability;
      if (left < 0) return fault as Fault;
    }
  }

  async #forward({ method, url, headers: given }: IncomingMessage, body: Buffer) {
    // The signature covers the Host header, which therefore stays the proxy's.
    let headers = given;
    if (this.stripsConditions && "if-none-match" in given) {
      // It covers the condition too, so the request is signed again.
      const { "if-none-match": _, ...rest } = given as Record<string, string>;
      const signer = new AwsV4Signer({
        ...{ ...CREDENTIALS, service: "s3", region: "us-east-1" },
        ...{ method, url: this.#target + url, headers: rest },
      });
      headers = Object.fromEntries((await signer.sign()).headers);
    }
    return new Promise<IncomingMessage>((resolve, reject) => {
      request(this.#target, { method, path: url, headers, agent: this.#agent }, resolve)
        .on("error", reject)
        .end(body);
    });
  }
}
