/** Serves a `fetch`-style handler over HTTP or HTTPS with node:http. */

import type { IncomingMessage, Server, ServerResponse } from "node:http";
import { createServer as createSecureServer, type Server as SecureServer } from "node:https";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { isLoopback } from "../../../base/host-port.ts";
import type { HttpHandler, HttpRefusal } from "../../../doors/admin-http/stats.ts";
import type { ClientMemory } from "../../../doors/client-memory.ts";
import type { Listener } from "../../../transport/stream.ts";
import type { PeerAddress } from "../../../transport/transport.ts";
import type { ClientAdmission } from "../descriptors/admission.ts";
import { processBudget } from "../descriptors/needs.ts";
import { performance, setTimeout } from "../real-time.ts";
import type { TlsOptions } from "../tls/tls.ts";
import { answerFaults, type Refuse, refuseAsText } from "./http-faults.ts";
import { http } from "./http-module.ts";
import type { CreateExtension } from "./listener-extension.ts";
import type { OpenResponses } from "./open-responses.ts";
import { type KeepAlive, keepConnectionsAlive, listenOn } from "./tcp.ts";
import { CLOSE_GRACE_MS, hostPort, queuedInHandle } from "./tcp-stream.ts";
import type { SocketAdmission } from "./web-sockets.ts";

/** The timeout for receiving the request headers, in ms. */
export const HEAD_TIMEOUT_MS = 5000;
/** The maximum size of the request line and headers. */
export const MAX_HEAD_BYTES = 8192;
/** The default connection limit. Further connections are closed immediately. */
export const MAX_CONNECTIONS = 256;
/** The timeout for receiving a request with a body, in ms. */
export const BODY_TIMEOUT_MS = 30_000;

/** The limit for the incomplete bodies of a server that has no node, and so no budget. */
const OWN_BODIES_BYTES = 256 * 1024 ** 2;
const NO_MEMORY: HttpRefusal = {
  status: 503,
  reason: "too many large request bodies are arriving at once; try again",
};

/** The fraction of the connection limit above which idle keep-alive connections are closed. */
const FULL_SHARE = 0.75;

const LIMITS = {
  maxHeaderSize: MAX_HEAD_BYTES,
  // This timeout starts at the first byte of a request, so a keep-alive connection may idle for
  // longer.
  headersTimeout: HEAD_TIMEOUT_MS,
  connectionsCheckingInterval: HEAD_TIMEOUT_MS / 5,
} as const;

type BodyMemory = Pick<ClientMemory, "admitsBody" | "countBody">;

export interface HttpOptions {
  /** The keep-alive timeout, in ms. */
  readonly nextRequestMs: number;
  /** If set, the server uses HTTPS. */
  readonly tls?: TlsOptions | undefined;
  /** The maximum size of a request body. The default of 0 rejects all bodies. */
  readonly maxBodyBytes?: number;
  /** Counts the bodies while they arrive, which is before their clients are authenticated. */
  readonly memory?: BodyMemory | undefined;
  /** The connection limit. Defaults to MAX_CONNECTIONS. */
  readonly maxConnections?: number;
  /** Set for a listener for clients. Other listeners use the descriptors reserved for operators. */
  readonly admission?: ClientAdmission;
  readonly keepAlive?: KeepAlive;
  /** If set, the server accepts WebSockets. */
  readonly sockets?: SocketAdmission;
  /** Formats the errors that this module produces. Defaults to plain text. */
  readonly refuse?: Refuse;
  /** If set, tracks each response until it has been sent. */
  readonly responses?: OpenResponses;
  readonly createExtension?: CreateExtension | undefined;
}

/** Listens on `address`. Port 0 selects any free port. Throws ListenError. */
export async function listenHttp(
  address: PeerAddress,
  handler: HttpHandler,
  options: HttpOptions,
): Promise<Listener> {
  const { tls, maxBodyBytes = 0, maxConnections = MAX_CONNECTIONS } = options;
  const { refuse = refuseAsText, responses, admission } = options;
  const server = makeServer(options);
  const extension = await options.createExtension?.(server);
  const extended = extension?.wrap(handler) ?? handler;
  let ownBytes = 0;
  const budget = options.memory ?? {
    admitsBody: (bytes: number) => ownBytes - bytes <= OWN_BODIES_BYTES,
    countBody: (before: number, bytes: number) => void (ownBytes += bytes - before),
  };
  const firstRequestAt = new WeakMap<Socket, number>();
  const quietSince = trackQuietTimes(server, tls !== undefined);
  const listener = (incoming: IncomingMessage, outgoing: ServerResponse) => {
    const now = performance.now();
    if (!firstRequestAt.has(incoming.socket)) firstRequestAt.set(incoming.socket, now);
    const connectionAgeMs = now - firstRequestAt.get(incoming.socket)!;
    const parts = {
      tls,
      maxBodyBytes,
      refuse,
      budget,
      responses,
      connectionAgeMs,
      quietSince: quietSince(incoming.socket, outgoing),
    };
    answer(extended, incoming, outgoing, parts).catch(() => outgoing.destroy());
  };
  server.on("request", listener);
  // Handle "Expect: 100-continue" here, so that an oversized body is rejected before it is sent.
  server.on("checkContinue", listener);
  answerFaults(server, refuse, MAX_HEAD_BYTES);
  server.maxConnections = maxConnections;
  keepConnectionsAlive(server, options.keepAlive);
  makeRoomWhenFull(server, admission);
  const { sockets } = options;
  if (sockets !== undefined) {
    const { takeWebSockets } = await import("./web-sockets.ts");
    const why = (incoming: IncomingMessage) => distrust(incoming, tls)?.reason;
    takeWebSockets(server, { ...sockets, distrust: why });
  }
  // Node.js loads these classes on first use. Load them now, so that the first request does not
  // stall all clients.
  new Request("http://localhost/", {
    headers: new Headers(),
    signal: new AbortController().signal,
  });
  await new Response("first").arrayBuffer();
  const opened = await listenOn(server, address, admission);
  const release = tls?.identity.attach(server as SecureServer);
  const close = () => {
    release?.();
    const closed = opened.close();
    server.closeIdleConnections();
    // A closing server no longer times out requests, so an incomplete request would stay open
    // forever.
    setTimeout(() => server.closeAllConnections(), CLOSE_GRACE_MS).unref();
    return closed;
  };
  return { ...opened, close: () => extension?.close(close) ?? close() };
}

/** Returns a function that gives the ResponseSocket.quietSince of a new request. */
function trackQuietTimes(server: Server, isSecure: boolean) {
  const times = new WeakMap<Socket, number>();
  const note = (socket: Socket) => times.set(socket, performance.now());
  server.on(isSecure ? "secureConnection" : "connection", note);
  return (socket: Socket, outgoing: ServerResponse) => {
    outgoing.once("finish", () => note(socket));
    return times.get(socket);
  };
}

function makeServer({ tls, maxBodyBytes = 0, nextRequestMs }: HttpOptions) {
  const limits = {
    ...LIMITS,
    keepAliveTimeout: nextRequestMs,
    requestTimeout: maxBodyBytes === 0 ? HEAD_TIMEOUT_MS : BODY_TIMEOUT_MS,
  };
  if (tls === undefined) return http.createServer(limits);
  const { identity, authentication, handshakeTimeoutMs } = tls;
  const options = {
    ...limits,
    ...identity.options,
    handshakeTimeout: handshakeTimeoutMs,
    // answer() rejects untrusted clients, so that it can give the reason.
    requestCert: authentication !== "no",
    rejectUnauthorized: false,
  };
  return createSecureServer(options);
}

/**
 * Closes idle keep-alive connections when the server is nearly full. A full listener for operators
 * also closes its oldest connection, preferably one that has sent nothing, so that leaked
 * connections fail no probe.
 */
function makeRoomWhenFull(server: Server, admission: ClientAdmission | undefined): void {
  const open = new Set<Socket>();
  server.on("connection", (socket: Socket) => {
    open.add(socket);
    socket.once("close", () => open.delete(socket));
    const { clients, operators } = processBudget(admission?.forwarded);
    const most = Math.min(server.maxConnections, admission ? clients : operators);
    if (open.size > most * FULL_SHARE) server.closeIdleConnections();
    if (admission || open.size < most) return;
    const all = [...open].filter(({ destroyed }) => !destroyed);
    if (all.length < most) return;
    const silent = all.find((other) => other !== socket && other.bytesRead === 0);
    (silent ?? all[0]!).destroy();
  });
}

async function answer(
  handler: HttpHandler,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  { tls, maxBodyBytes, refuse, budget, responses, connectionAgeMs, quietSince }: AnswerParts,
): Promise<void> {
  const waits = incoming.headers.expect !== undefined;
  const refusal = distrust(incoming, tls) ?? refusalOf(incoming, maxBodyBytes);
  if (waits && refusal === undefined) outgoing.writeContinue();
  const body = refusal ?? (await bodyOf(incoming, maxBodyBytes, budget));
  if ("reason" in body) {
    const response = refuse(body, incoming.headers.origin ?? null);
    // A client that is already sending a body can keep its connection: the body is discarded, and
    // the client then reads the response.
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
  responses?.add(gone.signal);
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
    connectionAgeMs,
    socket: {
      quietSince,
      writeProgress: () => queuedInHandle(socket),
      destroy: () => socket.destroy(),
    },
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
  const parts = await partsOf(response);
  const responseHeaders = {
    ...Object.fromEntries(response.headers),
    "content-length": parts.reduce((sum, { length }) => sum + length, 0),
  };
  outgoing.writeHead(response.status, responseHeaders);
  if (method === "HEAD") parts.length = 0;
  const last = parts.pop();
  for (const part of parts) outgoing.write(part);
  outgoing.end(last);
}

/** Reads a body. A long one declares its length, and is not copied into one array. */
async function partsOf(response: Response): Promise<Uint8Array[]> {
  if (!response.headers.has("content-length") || response.body === null)
    return [new Uint8Array(await response.arrayBuffer())];
  const parts: Uint8Array[] = [];
  for await (const part of response.body) parts.push(part);
  return parts;
}

/** Streams an open-ended response body, with backpressure. */
async function sendStream(response: Response, outgoing: ServerResponse): Promise<void> {
  outgoing.writeHead(response.status, Object.fromEntries(response.headers));
  outgoing.flushHeaders();
  const reader = response.body!.getReader();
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

/** Returns the path and query. Requests meant for a proxy contain an absolute URL. */
function targetOf({ url = "/" }: IncomingMessage): string {
  return url.replace(/^https?:\/\/[^/?]*/i, "");
}

interface AnswerParts {
  readonly tls: TlsOptions | undefined;
  readonly maxBodyBytes: number;
  readonly refuse: Refuse;
  readonly responses: OpenResponses | undefined;
  readonly connectionAgeMs: number;
  readonly quietSince: number | undefined;
  readonly budget: BodyMemory;
}

/**
 * Reads the request body. If it exceeds `maxBytes` or the budget, resolves to a refusal and discards
 * the rest.
 */
function bodyOf(
  incoming: IncomingMessage,
  maxBytes: number,
  budget: BodyMemory,
): Promise<Uint8Array<ArrayBuffer> | HttpRefusal> {
  return new Promise((resolve, reject) => {
    let chunks: Buffer[] | undefined = [];
    let length = 0;
    const release = () => {
      if (chunks !== undefined) budget.countBody(length, 0);
      chunks = undefined;
    };
    incoming.on("data", (chunk: Buffer) => {
      if (chunks === undefined) return;
      chunks.push(chunk);
      budget.countBody(length, length + chunk.length);
      length += chunk.length;
      if (length <= maxBytes && budget.admitsBody(length)) return;
      resolve(length > maxBytes ? tooLong(maxBytes) : NO_MEMORY);
      release();
    });
    incoming.on("end", () => {
      resolve(Buffer.concat(chunks ?? []));
      release();
    });
    incoming.on("close", release);
    incoming.on("error", reject);
  });
}

/** Returns true for a loopback address, including the IPv4-mapped IPv6 form. */
function isLocal(address = ""): boolean {
  return isLoopback(address.replace(/^::ffff:/i, ""));
}

function distrust(
  { socket }: IncomingMessage,
  tls: TlsOptions | undefined,
): HttpRefusal | undefined {
  const reason = tls?.identity.trust.distrustOf(socket as TLSSocket, tls.authentication);
  return reason === undefined ? undefined : { status: 403, reason: `TLS: ${reason}` };
}

function refusalOf(incoming: IncomingMessage, maxBodyBytes: number): HttpRefusal | undefined {
  const { headers, method = "GET" } = incoming;
  const isOpen = headers["transfer-encoding"] !== undefined;
  if (maxBodyBytes === 0 && (isOpen || (headers["content-length"] ?? "0") !== "0")) {
    return { status: 413, reason: "requests with a body are not accepted here" };
  }
  if (Number(headers["content-length"] ?? 0) > maxBodyBytes) return tooLong(maxBodyBytes);
  // The Fetch API forbids these methods, so the handler cannot receive them.
  if (["CONNECT", "TRACE", "TRACK"].includes(method)) {
    return { status: 405, reason: `${method} is not accepted here` };
  }
  if (!URL.canParse(`http://localhost${targetOf(incoming)}`)) {
    return { status: 400, reason: "the request path is invalid" };
  }
  return undefined;
}

function tooLong(maxBodyBytes: number): HttpRefusal {
  return {
    status: 413,
    reason: `the body is longer than ${maxBodyBytes} bytes (--web-message-bytes)`,
  };
}
