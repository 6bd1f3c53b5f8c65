/** HTTP and HTTPS on Node.js: serves a `fetch`-style handler over node:http. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { isLoopback } from "../../base/host-port.ts";
import type { HttpHandler, HttpRefusal } from "../../doors/http/stats.ts";
import type { Listener } from "../../transport/stream.ts";
import type { PeerAddress } from "../../transport/transport.ts";
import { answerFaults, type Refuse, refuseAsText } from "./http-faults.ts";
import { type KeepAlive, keepConnectionsAlive, listenOn } from "./tcp.ts";
import { CLOSE_GRACE_MS, hostPort } from "./tcp-stream.ts";
import type { TlsOptions } from "./tls.ts";
import { distrustOf } from "./tls-trust.ts";
import type { SocketAdmission } from "./web-sockets.ts";

/** A request's head must have come within this time, in ms. */
export const HEAD_TIMEOUT_MS = 5000;
/** Longest head of a request. */
export const MAX_HEAD_BYTES = 8192;
/** Connections at a time; more are closed at once. */
export const MAX_CONNECTIONS = 256;
/** A body must have come within this time, in ms. */
export const BODY_TIMEOUT_MS = 30_000;

/** Of the connections that may be open: from there on those that only wait for a next request are closed, to make room. */
const FULL_SHARE = 0.75;

const LIMITS = {
  maxHeaderSize: MAX_HEAD_BYTES,
  // It begins with the first byte of a head, so a connection may wait for its next request for longer.
  headersTimeout: HEAD_TIMEOUT_MS,
  connectionsCheckingInterval: HEAD_TIMEOUT_MS / 5,
} as const;

export interface HttpOptions {
  /** How long a connection may wait for its next request, in ms. */
  readonly nextRequestMs: number;
  /** Serves HTTPS. */
  readonly tls?: TlsOptions | undefined;
  /** Longest body of a request; 0, as without it: requests have none. */
  readonly maxBodyBytes?: number;
  /** Connections at a time; MAX_CONNECTIONS by default. */
  readonly maxConnections?: number;
  readonly keepAlive?: KeepAlive;
  /** Takes WebSockets in. */
  readonly sockets?: SocketAdmission;
  /** Writes what is refused here; as text by default. */
  readonly refuse?: Refuse;
}

/** Listens on `host:port` (port 0: any that is free). Throws ListenError with what to do. */
export async function listenHttp(
  address: PeerAddress,
  handler: HttpHandler,
  options: HttpOptions,
): Promise<Listener> {
  const { tls, maxBodyBytes = 0, maxConnections = MAX_CONNECTIONS } = options;
  const { refuse = refuseAsText } = options;
  const { server, release } = makeServer(options);
  const listener = (incoming: IncomingMessage, outgoing: ServerResponse) => {
    const parts = { tls, maxBodyBytes, refuse };
    answer(handler, incoming, outgoing, parts).catch(() => outgoing.destroy());
  };
  server.on("request", listener);
  // Who asks before it sends a long body hears at once when it is not taken.
  server.on("checkContinue", listener);
  answerFaults(server, refuse, MAX_HEAD_BYTES);
  server.maxConnections = maxConnections;
  keepConnectionsAlive(server, options.keepAlive);
  makeRoom(server, maxConnections * FULL_SHARE);
  const { sockets } = options;
  if (sockets !== undefined) {
    const { takeWebSockets } = await import("./web-sockets.ts");
    const why = (incoming: IncomingMessage) => distrust(incoming, tls)?.reason;
    takeWebSockets(server, { ...sockets, distrust: why });
  }
  // Node.js loads these classes when they are first used, and all clients of the node would wait for that.
  new Request("http://localhost/", {
    headers: new Headers(),
    signal: new AbortController().signal,
  });
  await new Response("first").arrayBuffer();
  const opened = await listenOn(server, address);
  return {
    ...opened,
    close: () => {
      release();
      const closed = opened.close();
      server.closeIdleConnections();
      // Once it closes, the server times no request out: one that is not whole by then never will be.
      setTimeout(() => server.closeAllConnections(), CLOSE_GRACE_MS).unref();
      return closed;
    },
  };
}

/** A server, and what lets go of the certificates. */
function makeServer({ tls, maxBodyBytes = 0, nextRequestMs }: HttpOptions) {
  const limits = {
    ...LIMITS,
    keepAliveTimeout: nextRequestMs,
    requestTimeout: maxBodyBytes === 0 ? HEAD_TIMEOUT_MS : BODY_TIMEOUT_MS,
  };
  if (tls === undefined) return { server: createServer(limits), release: () => {} };
  const { identity, authentication, handshakeTimeoutMs } = tls;
  const options = {
    ...limits,
    ...identity.options,
    handshakeTimeout: handshakeTimeoutMs,
    // Who is not trusted is refused by answer(), with the reason.
    requestCert: authentication !== "no",
    rejectUnauthorized: false,
  };
  const server = createSecureServer(options);
  return { server, release: identity.onReload((loaded) => server.setSecureContext(loaded)) };
}

/** Closes connections that only wait for a next request, when more than `most` are open and one comes. */
function makeRoom(server: Server, most: number): void {
  let open = 0;
  server.on("connection", (socket: Socket) => {
    open++;
    socket.once("close", () => open--);
    if (open > most) server.closeIdleConnections();
  });
}

async function answer(
  handler: HttpHandler,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  { tls, maxBodyBytes, refuse }: AnswerParts,
): Promise<void> {
  const waits = incoming.headers.expect !== undefined;
  const refusal = distrust(incoming, tls) ?? refusalOf(incoming, maxBodyBytes);
  if (waits && refusal === undefined) outgoing.writeContinue();
  const body = refusal === undefined ? await bodyOf(incoming, maxBodyBytes) : undefined;
  if (refusal !== undefined || body === undefined) {
    const response = refuse(refusal ?? tooLong(maxBodyBytes), incoming.headers.origin ?? null);
    // Whoever sends a body regardless can go on, and reads the answer behind it: what comes is passed over.
    if (waits) response.headers.set("connection", "close");
    await send(response, incoming, outgoing);
    return;
  }
  const { method = "GET", socket } = incoming;
  const target = targetOf(incoming);
  const headers = new Headers();
  for (const [name, value] of Object.entries(incoming.headers)) {
    if (typeof value === "string") headers.set(name, value);
  }
  const gone = new AbortController();
  const abort = () => {
    socket.off("close", abort);
    gone.abort();
  };
  outgoing.once("close", abort);
  // A pipelined response that waits for its turn gets no "close" event of its own.
  if (outgoing.socket === null) socket.setMaxListeners(0).once("close", abort);
  if (socket.destroyed) abort();
  const request = new Request(`${tls === undefined ? "http" : "https"}://localhost${target}`, {
    method,
    headers,
    signal: gone.signal,
    ...(body.length === 0 || method === "GET" || method === "HEAD" ? {} : { body }),
  });
  const response = await handler(request, {
    isLocal: isLocal(socket.remoteAddress),
    remoteAddress: hostPort(socket.remoteAddress, socket.remotePort),
    target,
  });
  await send(response, incoming, outgoing);
}

async function send(
  response: Response,
  { method }: IncomingMessage,
  outgoing: ServerResponse,
): Promise<void> {
  if (response.headers.get("content-type") === "text/event-stream") {
    await sendStream(response, outgoing);
    return;
  }
  const content = new Uint8Array(await response.arrayBuffer());
  const facts = { ...Object.fromEntries(response.headers), "content-length": content.length };
  outgoing.writeHead(response.status, facts);
  outgoing.end(method === "HEAD" ? undefined : content);
}

/** Sends a body that has no end yet, as fast as the client takes it. */
async function sendStream(response: Response, outgoing: ServerResponse): Promise<void> {
  outgoing.writeHead(response.status, Object.fromEntries(response.headers));
  outgoing.flushHeaders();
  const reader = response.body!.getReader();
  let goOn = () => {};
  outgoing.on("drain", () => goOn());
  outgoing.once("close", () => {
    goOn();
    void reader.cancel().catch(() => {});
  });
  // The client was cut off because it does not read: it may not even read that.
  reader.closed.catch(() => outgoing.destroy());
  for (;;) {
    const { value, done } = await reader.read().catch(() => ({ value: undefined, done: true }));
    if (done || value === undefined) break;
    if (outgoing.write(value)) continue;
    await new Promise<void>((resolve) => {
      goOn = resolve;
    });
  }
  outgoing.end();
}

/** Path and query; a proxy is asked for a whole URL. */
function targetOf({ url = "/" }: IncomingMessage): string {
  return url.replace(/^https?:\/\/[^/?]*/i, "");
}

interface AnswerParts {
  readonly tls: TlsOptions | undefined;
  readonly maxBodyBytes: number;
  readonly refuse: Refuse;
}

/** The body of a request; undefined: it is longer than it may be, and what comes of it is passed over. */
function bodyOf(
  incoming: IncomingMessage,
  maxBytes: number,
): Promise<Uint8Array<ArrayBuffer> | undefined> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let length = 0;
    incoming.on("data", (chunk: Buffer) => {
      length += chunk.length;
      if (length <= maxBytes) chunks.push(chunk);
      else resolve(undefined);
    });
    incoming.on("end", () => resolve(Buffer.concat(chunks)));
    incoming.on("error", reject);
  });
}

/** Whether an address is this machine's own, also where IPv6 carries IPv4. */
function isLocal(address = ""): boolean {
  return isLoopback(address.replace(/^::ffff:/i, ""));
}

function distrust(
  { socket }: IncomingMessage,
  tls: TlsOptions | undefined,
): HttpRefusal | undefined {
  const reason = tls && distrustOf(socket as TLSSocket, tls.authentication, tls.identity.flags);
  return reason === undefined ? undefined : { status: 403, reason: `TLS: ${reason}` };
}

function refusalOf(incoming: IncomingMessage, maxBodyBytes: number): HttpRefusal | undefined {
  const { headers, method = "GET" } = incoming;
  const isOpen = headers["transfer-encoding"] !== undefined;
  if (maxBodyBytes === 0 && (isOpen || (headers["content-length"] ?? "0") !== "0")) {
    return { status: 413, reason: "requests with a body are not accepted here" };
  }
  if (Number(headers["content-length"] ?? 0) > maxBodyBytes) return tooLong(maxBodyBytes);
  // fetch() knows no such requests, so neither does the handler.
  if (["CONNECT", "TRACE", "TRACK"].includes(method)) {
    return { status: 405, reason: `${method} is not accepted here` };
  }
  if (!URL.canParse(`http://localhost${targetOf(incoming)}`)) {
    return { status: 400, reason: "this path is not understood here" };
  }
  return undefined;
}

function tooLong(maxBodyBytes: number): HttpRefusal {
  return {
    status: 413,
    reason: `the body is longer than ${maxBodyBytes} bytes (--web-message-bytes)`,
  };
}
