// Reads the requests of node:http, and writes its responses.

import type { IncomingMessage, ServerResponse } from "node:http";
import type { HttpHandler, HttpRefusal } from "../../../doors/admin-http/stats.ts";
import type { PlainHandler, PlainResponse } from "../../../doors/http-api/plain-http.ts";
import { NO_MEMORY, type RequestMemory } from "../../../doors/http-api/request-memory.ts";
import { WrittenReply } from "../../../doors/http-api/written-reply.ts";

/** This many chunks of a body are joined, because each takes much more memory than a few bytes. */
const MAX_CHUNKS = 256;

/** Gives the headers of a request the methods of the class Headers. */
export class IncomingHeaders {
  readonly #values: IncomingMessage["headers"];

  constructor({ headers }: IncomingMessage) {
    this.#values = headers;
  }

  /** `name` must be in lower case. */
  get(name: string): string | null {
    const value = this.#values[name];
    return typeof value === "string" ? value : null;
  }

  toHeaders(): Headers {
    const headers = new Headers();
    for (const [name, value] of Object.entries(this.#values)) {
      if (typeof value === "string") headers.set(name, value);
    }
    return headers;
  }
}

/**
 * Reads the request body. If it exceeds `maxBytes` or the budget, resolves to a refusal and discards
 * the rest. The body counts in `memory` while it arrives.
 */
export function bodyOf(
  incoming: IncomingMessage,
  maxBytes: number,
  memory: RequestMemory,
): Promise<Uint8Array | HttpRefusal> {
  return new Promise((resolve, reject) => {
    const parts: Buffer[] = [];
    let joined = 0;
    let length = 0;
    // The request outlives its body, and its listeners would keep the result in memory.
    const release = () => {
      incoming.off("data", take).off("end", end).off("close", fail);
      memory.set(0);
    };
    const take = (chunk: Buffer) => {
      parts.push(chunk);
      if (parts.length - joined === MAX_CHUNKS)
        joined = parts.push(Buffer.concat(parts.splice(joined)));
      length += chunk.length;
      memory.set(length);
      if (length <= maxBytes && memory.isAdmitted) return;
      release();
      resolve(length > maxBytes ? tooLong(maxBytes) : NO_MEMORY);
    };
    const end = () => {
      release();
      resolve(parts.length === 1 ? parts[0]! : Buffer.concat(parts));
    };
    const fail = () => {
      release();
      reject(new Error("the connection was closed"));
    };
    incoming.on("data", take).on("end", end).on("close", fail);
  });
}

export function tooLong(maxBodyBytes: number): HttpRefusal {
  return {
    status: 413,
    reason: `the body is longer than ${maxBodyBytes} bytes (--web-message-bytes)`,
  };
}

/** Sends a response. For a HEAD request, node:http omits the body. */
export function send({ status, headers, body }: PlainResponse, outgoing: ServerResponse): void {
  if (body instanceof ReadableStream) {
    outgoing.writeHead(status, headers).flushHeaders();
    sendStream(body, outgoing).catch(() => outgoing.destroy());
    return;
  }
  const isText = typeof body === "string";
  headers["content-length"] = String(isText ? Buffer.byteLength(body) : body.length);
  outgoing.writeHead(status, headers);
  const parts = isText ? [body] : body.takeParts();
  for (let i = 0; i < parts.length - 1; i++) outgoing.write(parts[i]);
  outgoing.end(parts.at(-1));
}

/** Streams an open-ended response body, with backpressure. */
async function sendStream(body: ReadableStream<Uint8Array>, outgoing: ServerResponse) {
  const reader = body.getReader();
  let resume = () => {};
  outgoing.on("drain", () => resume());
  outgoing.once("close", () => {
    resume();
    void reader.cancel().catch(() => {});
  });
  // The client was cut off for not reading, so a graceful end might never complete.
  reader.closed.catch(() => outgoing.destroy());
  for (;;) {
    const { value, done } = await reader.read().catch(() => ({ value: undefined, done: true }));
    if (done || value === undefined) break;
    if (outgoing.write(value)) continue;
    await new Promise<void>((resolve) => {
      resume = resolve;
    });
  }
  outgoing.end();
}

/** Adapts a `fetch`-style handler. */
export const plainHandler =
  (handler: HttpHandler): PlainHandler =>
  async ({ url, method, headers, signal, takeBody }, client) => {
    const gone = new AbortController();
    signal.addEventListener("abort", () => gone.abort());
    if (signal.aborted) gone.abort();
    const body = (await takeBody()) as Uint8Array<ArrayBuffer>;
    const request = new Request(url, {
      method,
      headers: (headers as IncomingHeaders).toHeaders(),
      signal: gone.signal,
      ...(body.length === 0 || method === "GET" || method === "HEAD" ? {} : { body }),
    });
    return plainResponse(await handler(request, client));
  };

/** Reads a response. A long body declares its length, and is not copied into one array. */
export async function plainResponse(response: Response): Promise<PlainResponse> {
  const { status } = response;
  const headers = Object.fromEntries(response.headers);
  if (headers["content-type"] === "text/event-stream")
    return { status, headers, body: response.body! };
  const body = new WrittenReply(Number.POSITIVE_INFINITY);
  if (headers["content-length"] === undefined || response.body === null)
    body.add(new Uint8Array(await response.arrayBuffer()));
  else for await (const part of response.body) body.add(part);
  return { status, headers, body };
}
