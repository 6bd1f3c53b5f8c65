/** Adapts inbound and outbound WebSockets to byte streams on Node.js. */

import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { type ClientOptions, WebSocket, WebSocketServer } from "ws";
import { CLOSINGS, type ClosingReason } from "../../../transport/closing.ts";
import { dialByPort } from "../../../transport/https-port.ts";
import type { PeerAddress } from "../../../transport/transport.ts";
import {
  MESSAGE_BYTES,
  type MessageSocket,
  WebSocketStream,
} from "../../../transport/web-socket-stream.ts";
import { clearInterval, performance, setInterval, setTimeout } from "../real-time.ts";
import type { LookupOption } from "./name-lookups.ts";
import { CLOSE_GRACE_MS, hostPort, queuedInHandle, whenQuiet } from "./tcp-stream.ts";

/** Limits and callbacks for inbound WebSockets. */
export interface SocketAdmission {
  /** The maximum message size. A larger message closes the WebSocket with code 1009. */
  readonly maxMessageBytes: number;
  /** Returns the reason for rejecting this Origin, or undefined to accept it. */
  readonly refuse: (origin: string | null) => string | undefined;
  readonly accept: (stream: WebSocketStream) => void;
  /** Called with the close code whenever this side closes a WebSocket. */
  readonly closed?: (remoteAddress: string, code: number) => void;
}

/** The interval between pings, in ms. Proxies close WebSockets that are idle for a minute. */
export const PING_MS = 30_000;
/** The maximum number of fragments per message. */
const MAX_FRAGMENTS = 1024;
/** How much of the body of a refusal is read. */
const MAX_REFUSAL_CHARACTERS = 16 * 1024;

/**
 * Returns a listener for a server's event "upgrade", which accepts WebSockets at the path "/".
 * `distrust` returns the reason if a peer is not trusted.
 */
export function webSocketUpgrades(
  admission: SocketAdmission & { readonly distrust: (socket: Socket) => string | undefined },
): (incoming: IncomingMessage, socket: Socket, head: Buffer) => void {
  const { maxMessageBytes, refuse, accept, distrust, closed } = admission;
  const sockets = new WebSocketServer({
    noServer: true,
    maxPayload: maxMessageBytes,
    perMessageDeflate: false,
    maxFragments: MAX_FRAGMENTS,
    clientTracking: false,
  });
  return (incoming, socket, head) => {
    // The socket has no other error listener until the WebSocket is open.
    socket.on("error", () => {});
    const reason = distrust(socket) ?? refuse(incoming.headers.origin ?? null);
    if (reason !== undefined) {
      turnAway(socket, "403 Forbidden", reason);
    } else if (incoming.url?.replace(/\?.*/, "") !== "/") {
      turnAway(socket, "404 Not Found", "WebSockets connect to /");
    } else {
      sockets.handleUpgrade(incoming, socket, head, (webSocket) => {
        const stream = streamOf(webSocket, socket, closed);
        // This listener follows that of ws, which has taken the complete messages by then.
        socket.on("data", () => stream.receivedPart());
        accept(stream);
      });
    }
  };
}

function turnAway(socket: Duplex, status: string, reason: string): void {
  const body = `${reason}\n`;
  const head = `HTTP/1.1 ${status}\r\nconnection: close\r\ncontent-type: text/plain\r\ncontent-length: ${Buffer.byteLength(body)}`;
  socket.end(`${head}\r\n\r\n${body}`, () => socket.destroy());
}

/**
 * Opens a WebSocket to the path "/" of an address. `timeoutMs` covers connecting and the handshake.
 * Rejects with the error from ws or node:net.
 */
export function openWebSocket(
  address: PeerAddress,
  timeoutMs: number,
  lookup?: LookupOption,
): Promise<WebSocketStream> {
  const deadline = performance.now() + timeoutMs;
  const remainingMs = () => Math.max(1, Math.ceil(deadline - performance.now()));
  const place = hostPort(address.host, address.port);
  return dialByPort(address.port, (isTls) =>
    connect(`${isTls ? "wss" : "ws"}://${place}/`, address, {
      ...lookup,
      handshakeTimeout: remainingMs(),
    }),
  );
}

/** The server has sent an ordinary response instead of opening a WebSocket. */
export class UpgradeRefusedError extends Error {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The beginning of the body. */
  readonly body: string;

  constructor({ statusCode = 0, headers }: IncomingMessage, body: string) {
    super(`Unexpected server response: ${statusCode}`);
    this.status = statusCode;
    this.headers = headers;
    this.body = body;
  }
}

/** Like openWebSocket(), for any URL. Rejects with UpgradeRefusedError too. */
export function openWebSocketAt(
  url: string,
  timeoutMs: number,
  options: ClientOptions,
): Promise<WebSocketStream> {
  return new Promise((resolve, reject) => {
    const { hostname: host, port } = new URL(url);
    const refused = (response: IncomingMessage) => {
      let body = "";
      // A keep-alive response has given up its socket by the time that it ends.
      const { socket } = response;
      response.setEncoding("utf8").on("data", (text: string) => {
        body += text;
        if (body.length > MAX_REFUSAL_CHARACTERS) response.destroy();
      });
      response.on("error", () => {}).on("end", () => socket?.destroy());
      response.on("close", () => reject(new UpgradeRefusedError(response, body)));
    };
    const all = { ...options, handshakeTimeout: timeoutMs };
    connect(url, { host, port: Number(port) }, all, refused).then(resolve, reject);
  });
}

function connect(
  url: string,
  { host, port }: PeerAddress,
  options: ClientOptions,
  refused?: (response: IncomingMessage) => void,
): Promise<WebSocketStream> {
  const webSocket = new WebSocket(url, {
    ...options,
    perMessageDeflate: false,
    maxPayload: MESSAGE_BYTES,
  });
  if (refused) webSocket.once("unexpected-response", (_, response) => refused(response));
  return new Promise((resolve, reject) => {
    let socket: SocketAddresses = { remoteAddress: host, remotePort: port };
    webSocket.once("upgrade", (response) => {
      // Bun does not expose the socket.
      socket = response.socket ?? socket;
    });
    webSocket.once("open", () => resolve(streamOf(webSocket, socket)));
    webSocket.on("error", reject);
  });
}

type SocketAddresses = Partial<
  Pick<Socket, "remoteAddress" | "remotePort" | "localAddress" | "localPort" | "bytesRead">
>;

/** Wraps an open WebSocket in a stream. */
function streamOf(
  webSocket: WebSocket,
  socket: SocketAddresses,
  closed: SocketAdmission["closed"] = () => {},
): WebSocketStream {
  const remoteAddress = hostPort(socket.remoteAddress, socket.remotePort);
  const reportClose = (code: number) => closed(remoteAddress, code);
  const bytesRead = () => socket.bytesRead ?? 0;
  /** The value of `bytesRead` at the end of the last complete message. */
  let wholeBytes = bytesRead();
  const held = () => bytesRead() - wholeBytes;
  const messages = messageSocket(webSocket, reportClose, held, bytesRead, socket);
  const stream = new WebSocketStream(messages, {
    remoteAddress,
    localAddress: hostPort(socket.localAddress, socket.localPort),
    isEncrypted: "encrypted" in socket,
  });
  webSocket.binaryType = "nodebuffer";
  // Do not read until a handler has been installed.
  webSocket.pause();
  let failure: Error | undefined;
  const pings = setInterval(() => webSocket.ping(), PING_MS);
  pings.unref();
  webSocket.on("message", (data, isBinary) => {
    wholeBytes = bytesRead();
    stream.received(isBinary ? (data as Buffer) : undefined);
  });
  webSocket.on("error", (error: NodeJS.ErrnoException) => {
    failure = error;
    const why = faultOf(error);
    if (why !== undefined) reportClose(CLOSINGS[why].code);
  });
  webSocket.on("close", () => {
    clearInterval(pings);
    stream.closed(failure);
  });
  return stream;
}

/** Returns the reason why ws closed a WebSocket, or undefined if the connection was lost. */
function faultOf({ code = "" }: NodeJS.ErrnoException): ClosingReason | undefined {
  if (!code.startsWith("WS_ERR_")) return undefined;
  return code === "WS_ERR_UNSUPPORTED_MESSAGE_LENGTH" ? "tooLong" : "noFrame";
}

/**
 * Adapts a WebSocket to MessageSocket. `reportClose` receives the close code if this side closes
 * it, and `held` returns the size of a partially received message.
 */
function messageSocket(
  webSocket: WebSocket,
  reportClose: (code: number) => void,
  held: () => number,
  bytesRead: () => number,
  socket: SocketAddresses,
): MessageSocket {
  return {
    get writeProgress() {
      return queuedInHandle(socket);
    },
    get heldBytes() {
      return held();
    },
    get bufferedBytes() {
      return webSocket.bufferedAmount;
    },
    send: (message, sent) => webSocket.send(message, sent),
    pause: () => webSocket.pause(),
    resume: () => webSocket.resume(),
    close: (code, reason, graceMs) => {
      if (webSocket.readyState === WebSocket.OPEN) reportClose(code);
      webSocket.close(code, reason);
      const terminate = () => webSocket.terminate();
      if (code === CLOSINGS.stopping.code && graceMs === undefined) {
        const isClosing = () => webSocket.readyState === WebSocket.CLOSING;
        whenQuiet(bytesRead, terminate, () => isClosing() && webSocket.bufferedAmount > 0);
      } else setTimeout(terminate, graceMs ?? CLOSE_GRACE_MS).unref();
    },
    terminate: () => webSocket.terminate(),
  };
}
