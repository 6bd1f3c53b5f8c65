/** WebSockets of Node.js as byte streams: those that come in at an HTTP server, and those that are dialled. */
import type { IncomingMessage, Server } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { WebSocket, WebSocketServer } from "ws";
import { CLOSINGS, type ClosingReason } from "../../transport/closing.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { PeerAddress } from "../../transport/transport.ts";
import {
  MESSAGE_BYTES,
  type MessageSocket,
  WebSocketStream,
} from "../../transport/web-socket-stream.ts";
import { CLOSE_GRACE_MS, hostPort } from "./tcp-stream.ts";

/** Who comes in. */
export interface SocketAdmission {
  /** Longest message. A longer one closes the WebSocket with code 1009. */
  readonly maxMessageBytes: number;
  /** Why one is refused that brings this Origin; undefined: it is not. */
  readonly refuse: (origin: string | null) => string | undefined;
  readonly accept: (stream: ByteStream) => void;
  /** Hears of each that this side has closed, and with which code. */
  readonly closed?: (remoteAddress: string, code: number) => void;
}

/** How often a WebSocket is pinged, in ms: proxies close one over which nothing comes for a minute. */
export const PING_MS = 30_000;
/** Parts that a message may come in. */
const MAX_FRAGMENTS = 1024;

/** Takes WebSockets in at "/" of a server, until it closes. `distrust`: why the other side is not trusted. */
export function takeWebSockets(
  server: Server,
  admission: SocketAdmission & {
    readonly distrust: (incoming: IncomingMessage) => string | undefined;
  },
): void {
  const { maxMessageBytes, refuse, accept, distrust, closed } = admission;
  const sockets = new WebSocketServer({
    noServer: true,
    maxPayload: maxMessageBytes,
    perMessageDeflate: false,
    maxFragments: MAX_FRAGMENTS,
    clientTracking: false,
  });
  server.on("upgrade", (incoming, socket, head) => {
    // Until the WebSocket is open, its errors have nobody else.
    socket.on("error", () => {});
    const reason = distrust(incoming) ?? refuse(incoming.headers.origin ?? null);
    if (reason !== undefined) {
      turnAway(socket, "403 Forbidden", reason);
    } else if (incoming.url?.replace(/\?.*/, "") !== "/") {
      turnAway(socket, "404 Not Found", "WebSockets connect to /");
    } else {
      sockets.handleUpgrade(incoming, socket, head, (webSocket) =>
        accept(streamOf(webSocket, incoming.socket, closed)),
      );
    }
  });
}

function turnAway(socket: Duplex, status: string, reason: string): void {
  const body = `${reason}\n`;
  const head = `HTTP/1.1 ${status}\r\nconnection: close\r\ncontent-type: text/plain\r\ncontent-length: ${Buffer.byteLength(body)}`;
  socket.end(`${head}\r\n\r\n${body}`, () => socket.destroy());
}

/** Opens a WebSocket to "/" of an address. Rejects with the error of ws or node:net; `timeoutMs` is for all of it. */
export function openWebSocket(
  { host, port }: PeerAddress,
  timeoutMs: number,
): Promise<WebSocketStream> {
  const webSocket = new WebSocket(`ws://${hostPort(host, port)}/`, {
    handshakeTimeout: timeoutMs,
    perMessageDeflate: false,
    maxPayload: MESSAGE_BYTES,
  });
  return new Promise((resolve, reject) => {
    let socket: SocketAddresses = { remoteAddress: host, remotePort: port };
    webSocket.once("upgrade", (response) => {
      // Bun shows no socket here.
      socket = response.socket ?? socket;
    });
    webSocket.once("open", () => resolve(streamOf(webSocket, socket)));
    webSocket.on("error", reject);
  });
}

type SocketAddresses = Partial<
  Pick<Socket, "remoteAddress" | "remotePort" | "localAddress" | "localPort" | "bytesRead">
>;

/** An open WebSocket as a stream. */
function streamOf(
  webSocket: WebSocket,
  socket: SocketAddresses,
  closed: SocketAdmission["closed"] = () => {},
): WebSocketStream {
  const remoteAddress = hostPort(socket.remoteAddress, socket.remotePort);
  const said = (code: number) => closed(remoteAddress, code);
  /** Bytes that had come when the last message was whole. */
  let wholeBytes = socket.bytesRead ?? 0;
  const held = () => (socket.bytesRead ?? 0) - wholeBytes;
  const stream = new WebSocketStream(messageSocket(webSocket, said, held), {
    remoteAddress,
    localAddress: hostPort(socket.localAddress, socket.localPort),
    isEncrypted: "encrypted" in socket,
  });
  webSocket.binaryType = "nodebuffer";
  // Nothing is read before somebody listens to it.
  webSocket.pause();
  let failure: Error | undefined;
  const pings = setInterval(() => webSocket.ping(), PING_MS);
  pings.unref();
  webSocket.on("message", (data, isBinary) => {
    wholeBytes = socket.bytesRead ?? 0;
    stream.received(isBinary ? (data as Buffer) : undefined);
  });
  webSocket.on("error", (error: NodeJS.ErrnoException) => {
    failure = error;
    const why = faultOf(error);
    if (why !== undefined) said(CLOSINGS[why].code);
  });
  webSocket.on("close", () => {
    clearInterval(pings);
    stream.closed(failure);
  });
  return stream;
}

/** What ws has closed a WebSocket for; undefined: it was lost. */
function faultOf({ code = "" }: NodeJS.ErrnoException): ClosingReason | undefined {
  if (!code.startsWith("WS_ERR_")) return undefined;
  return code === "WS_ERR_UNSUPPORTED_MESSAGE_LENGTH" ? "tooLong" : "noFrame";
}

/** `said`: hears the code with which this side has closed it; `held`: bytes of a message that has come in part. */
function messageSocket(
  webSocket: WebSocket,
  said: (code: number) => void,
  held: () => number,
): MessageSocket {
  return {
    get heldBytes() {
      return held();
    },
    get bufferedBytes() {
      return webSocket.bufferedAmount;
    },
    send: (message, sent) => webSocket.send(message, sent),
    pause: () => webSocket.pause(),
    resume: () => webSocket.resume(),
    close: (code, reason, graceMs = CLOSE_GRACE_MS) => {
      if (webSocket.readyState === WebSocket.OPEN) said(code);
      webSocket.close(code, reason);
      setTimeout(() => webSocket.terminate(), graceMs).unref();
    },
    terminate: () => webSocket.terminate(),
  };
}
