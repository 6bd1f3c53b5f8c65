/** Serves a handler over HTTP or HTTPS with node:http. */

import type { IncomingMessage, Server, ServerResponse } from "node:http";
import { createServer, type Socket } from "node:net";
import {
  createServer as createSecureServer,
  type Server as SecureServer,
  type TLSSocket,
} from "node:tls";
import type { HttpHandler, HttpRefusal } from "../../../doors/admin-http/stats.ts";
import type { PlainHandler } from "../../../doors/http-api/plain-http.ts";
import { type RequestAccount, RequestMemory } from "../../../doors/http-api/request-memory.ts";
import type { Listener } from "../../../transport/stream.ts";
import type { PeerAddress } from "../../../transport/transport.ts";
import type { ClientAdmission } from "../descriptors/admission.ts";
import { performance, setTimeout } from "../real-time.ts";
import type { TlsOptions } from "../tls/tls.ts";
import { HttpConnection } from "./http-connection.ts";
import { HttpConnections } from "./http-connections.ts";
import { faultOf, type Refuse, refuseAndClose, refuseAsText } from "./http-faults.ts";
import {
  bodyOf,
  IncomingHeaders,
  plainHandler,
  plainResponse,
  send,
  tooLong,
} from "./http-messages.ts";
import { http } from "./http-module.ts";
import type { CreateExtension, ListenerExtension } from "./listener-extension.ts";
import type { OpenResponses } from "./open-responses.ts";
import { type KeepAlive, keepConnectionsAlive, listenOn } from "./tcp.ts";
import { CLOSE_GRACE_MS } from "./tcp-stream.ts";
import type { SocketAdmission } from "./web-sockets.ts";

/** The timeout for receiving the request headers, in ms. */
export const HEAD_TIMEOUT_MS = 5000;
/** The maximum size of the request line and headers. */
export const MAX_HEAD_BYTES = 8192;
/** The default connection limit. Further connections are closed immediately. */
export const MAX_CONNECTIONS = 256;
/** The timeout for receiving a request with a body, in ms. */
export const BODY_TIMEOUT_MS = 30_000;

/** The maximum number of headers. Each takes about 100 bytes, however short it is. */
const MAX_HEADERS = 200;
/** The budget of a server that has no node. */
const OWN_BUDGET_BYTES = 256 * 1024 ** 2;
const LATE: HttpRefusal = { status: 408, reason: "timed out waiting for the rest of the request" };
const NO_BODY = new Uint8Array(0);

export interface HttpOptions {
  /** The keep-alive timeout, in ms. */
  readonly nextRequestMs: number;
  /** If set, the server uses HTTPS. */
  readonly tls?: TlsOptions | undefined;
  /** The maximum size of a request body. The default of 0 rejects all bodies. */
  readonly maxBodyBytes?: number;
  /** Counts the requests that arrive or wait, which is before their clients are authenticated. */
  readonly memory?: RequestAccount | undefined;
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

/** Serves a `fetch`-style handler on `address`. Port 0 selects any free port. Throws ListenError. */
export async function listenHttp(
  address: PeerAddress,
  handler: HttpHandler,
  options: HttpOptions,
): Promise<Listener> {
  // Node.js loads these classes on first use. Load them now, so that the first request does not
  // stall all clients.
  new Request("http://localhost/", {
    headers: new Headers(),
    signal: new AbortController().signal,
  });
  await new Response("first").arrayBuffer();
  return listen(address, (extension) => plainHandler(extension?.wrap(handler) ?? handler), options);
}

/** Like listenHttp(), without the cost of the Fetch API. */
export function listenPlainHttp(
  address: PeerAddress,
  handler: PlainHandler,
  options: Omit<HttpOptions, "createExtension">,
): Promise<Listener> {
  return listen(address, () => handler, options);
}

async function listen(
  address: PeerAddress,
  handlerWith: (extension: ListenerExtension | undefined) => PlainHandler,
  options: HttpOptions,
): Promise<Listener> {
  const { tls, maxBodyBytes = 0, maxConnections = MAX_CONNECTIONS, nextRequestMs } = options;
  const { refuse = refuseAsText, memory = ownAccount(), responses, admission, sockets } = options;
  // This server only parses and writes. It gets its connections from the listener.
  const server = http.createServer({
    maxHeaderSize: MAX_HEAD_BYTES,
    keepAliveTimeout: nextRequestMs,
  });
  const listener = makeListener(tls);
  // Deno keeps a connection alive only while its server is listening.
  Object.defineProperty(server, "listening", { get: () => listener.listening });
  const extension = await options.createExtension?.(listener, server);
  answerRequests(server, {
    handler: handlerWith(extension),
    tls,
    maxBodyBytes,
    refuse,
    memory,
    responses,
  });
  const connections = new HttpConnections(
    {
      first: HEAD_TIMEOUT_MS,
      head: HEAD_TIMEOUT_MS,
      body: maxBodyBytes === 0 ? HEAD_TIMEOUT_MS : BODY_TIMEOUT_MS,
      response: Number.POSITIVE_INFINITY,
      next: nextRequestMs,
    },
    (connection) => refuseAndClose(connection, refuse(LATE, null)),
  );
  listener.on(tls === undefined ? "connection" : "secureConnection", (socket: Socket) => {
    const connection = new HttpConnection(socket, memory);
    connections.add(connection);
    server.emit("connection", connection);
  });
  listener.maxConnections = maxConnections;
  keepConnectionsAlive(listener, options.keepAlive);
  connections.makeRoomIn(listener, admission);
  if (sockets !== undefined) {
    const { webSocketUpgrades } = await import("./web-sockets.ts");
    const why = (socket: Socket) => distrust(socket, tls)?.reason;
    const upgrade = webSocketUpgrades({ ...sockets, distrust: why });
    server.on("upgrade", (incoming, connection: HttpConnection, head) =>
      upgrade(incoming, connection.upgrade(), head),
    );
  }
  const opened = await listenOn(listener, address, admission);
  const release = tls?.identity.attach(listener as SecureServer);
  const close = () => {
    release?.();
    const closed = opened.close();
    connections.closeIdle();
    setTimeout(() => connections.closeAll(), CLOSE_GRACE_MS).unref();
    return closed;
  };
  return { ...opened, close: () => extension?.close(close) ?? close() };
}

function makeListener(tls: TlsOptions | undefined) {
  const options = { noDelay: true, allowHalfOpen: true };
  if (tls === undefined) return createServer(options);
  const { identity, authentication, handshakeTimeoutMs } = tls;
  return createSecureServer({
    ...options,
    ...identity.options,
    ALPNProtocols: ["http/1.1"],
    handshakeTimeout: handshakeTimeoutMs,
    // answer() rejects untrusted clients, so that it can give the reason.
    requestCert: authentication !== "no",
    rejectUnauthorized: false,
  }).on("tlsClientError", (_, socket) => socket.destroy());
}

function ownAccount(): RequestAccount {
  let total = 0;
  return {
    admitsBody: (bytes) => total - bytes <= OWN_BUDGET_BYTES,
    countBody: (before, bytes) => void (total += bytes - before),
    isHalfEmpty: false,
  };
}

interface AnswerParts {
  readonly handler: PlainHandler;
  readonly tls: TlsOptions | undefined;
  readonly maxBodyBytes: number;
  readonly refuse: Refuse;
  readonly memory: RequestAccount;
  readonly responses: OpenResponses | undefined;
}

function answerRequests(server: Server, parts: AnswerParts): void {
  const take = (incoming: IncomingMessage, outgoing: ServerResponse) => {
    answer(incoming, outgoing, parts).catch(() => outgoing.destroy());
  };
  // "Expect: 100-continue" is handled here, so that an oversized body is rejected before it is sent.
  for (const event of ["request", "checkContinue", "checkExpectation"]) server.on(event, take);
  server.on("clientError", (error, connection: HttpConnection) =>
    refuseAndClose(connection, parts.refuse(faultOf(error, MAX_HEAD_BYTES), null)),
  );
}

async function answer(
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  { handler, tls, maxBodyBytes, refuse, memory, responses }: AnswerParts,
): Promise<void> {
  const connection = incoming.socket as unknown as HttpConnection;
  const signal = connection.begin(incoming, outgoing);
  const { method = "GET", headers } = incoming;
  const target = targetOf(incoming);
  const waits = headers.expect !== undefined;
  const refusal = distrust(connection.socket, tls) ?? refusalOf(incoming, target, maxBodyBytes);
  if (waits && refusal === undefined) outgoing.writeContinue();
  let body =
    refusal ??
    (hasBody(incoming) ? await bodyOf(incoming, maxBodyBytes, new RequestMemory(memory)) : NO_BODY);
  if ("reason" in body) {
    const response = await plainResponse(refuse(body, headers.origin ?? null));
    // A client that is already sending a body can keep its connection: the body is discarded, and
    // the client then reads the response. Deno does not discard the body by itself.
    incoming.resume();
    if (waits) response.headers.connection = "close";
    send(response, outgoing);
    return;
  }
  responses?.add(signal);
  const takeBody = () => {
    const taken = body as Uint8Array;
    body = NO_BODY;
    return taken;
  };
  const url = `${tls === undefined ? "http" : "https"}://localhost${target}`;
  const now = performance.now();
  connection.firstRequestAt ??= now;
  const response = await handler(
    { url, method, headers: new IncomingHeaders(incoming), signal, takeBody },
    {
      isLocal: connection.isLocal,
      remoteAddress: connection.address,
      target,
      connectionAgeMs: now - connection.firstRequestAt,
      socket: connection,
    },
  );
  send(response, outgoing);
}

/** Returns the path and query. Requests meant for a proxy contain an absolute URL. */
function targetOf({ url = "/" }: IncomingMessage): string {
  return url.startsWith("/") ? url : url.replace(/^https?:\/\/[^/?]*/i, "");
}

const hasBody = ({ headers }: IncomingMessage): boolean =>
  headers["transfer-encoding"] !== undefined || (headers["content-length"] ?? "0") !== "0";

function distrust(socket: Socket, tls: TlsOptions | undefined): HttpRefusal | undefined {
  const reason = tls?.identity.trust.distrustOf(socket as TLSSocket, tls.authentication);
  return reason === undefined ? undefined : { status: 403, reason: `TLS: ${reason}` };
}

function refusalOf(
  incoming: IncomingMessage,
  target: string,
  maxBodyBytes: number,
): HttpRefusal | undefined {
  const { headers, rawHeaders, method = "GET" } = incoming;
  if (rawHeaders.length > 2 * MAX_HEADERS) {
    return { status: 431, reason: `the request has more than ${MAX_HEADERS} headers` };
  }
  if (headers.expect !== undefined && !/\b100-continue\b/i.test(headers.expect)) {
    return { status: 417, reason: "the only supported expectation is 100-continue" };
  }
  if (maxBodyBytes === 0 && hasBody(incoming)) {
    return { status: 413, reason: "requests with a body are not accepted here" };
  }
  if (Number(headers["content-length"] ?? 0) > maxBodyBytes) return tooLong(maxBodyBytes);
  // The Fetch API forbids these methods, so the handler cannot receive them.
  if (method === "CONNECT" || method === "TRACE" || method === "TRACK") {
    return { status: 405, reason: `${method} is not accepted here` };
  }
  if (!target.startsWith("/") && !URL.canParse(`http://localhost${target}`)) {
    return { status: 400, reason: "the request path is invalid" };
  }
  return undefined;
}
