/**
 * Adapts the standard WebSocket API to byte streams. Browsers, Deno, Bun, Workers and Node.js 22 or
 * later have this API.
 */

import { RingletError } from "../../base/errors.ts";
import { withoutPasswords } from "../../base/shown-text.ts";
import type { ByteStream } from "../../transport/stream.ts";
import { TEXT_PING, TEXT_PONG } from "../../transport/text-ping.ts";
import { type MessageSocket, WebSocketStream } from "../../transport/web-socket-stream.ts";
import { realTimer } from "./real-time.ts";

/** The interval for polling `bufferedAmount`, in ms. WebSockets have no drain event. */
const LOOK_MS = 20;
/** Close codes that do not indicate an error: normal closure and going away. */
const ENDS: ReadonlySet<number> = new Set([1000, 1001]);
/** The connect timeout, in ms. */
export const DIAL_TIMEOUT_MS = 10_000;

/**
 * The subset of the WebSocket API that Ringlet uses. The browser class and the `ws` package both
 * satisfy it. It is declared here so that applications do not need the DOM types.
 */
export interface WebSocketLike {
  binaryType: string;
  readonly readyState: number;
  readonly OPEN: number;
  readonly bufferedAmount: number;
  send(data: Uint8Array<ArrayBuffer> | string): void;
  close(code?: number, reason?: string): void;
  addEventListener(type: "open" | "error", listener: () => void): void;
  addEventListener(type: "message", listener: (event: { readonly data: unknown }) => void): void;
  addEventListener(type: "close", listener: (event: SocketEnd) => void): void;
}

/** The fields of a WebSocket close event. */
export interface SocketEnd {
  readonly code: number;
  readonly reason: string;
  readonly wasClean: boolean;
}

export type WebSocketClass = new (url: string) => WebSocketLike;

/**
 * Opens a WebSocket and returns its binary messages as a stream. `implementation` defaults to the
 * runtime's global class. Rejects with RingletError DIAL_FAILED, DIAL_TIMEOUT or BAD_URL.
 */
export function dialWebSocket(
  url: string,
  implementation: WebSocketClass = globalThis.WebSocket,
): Promise<ByteStream> {
  return new Promise((resolve, reject) => {
    if (implementation === undefined) throw noWebSocket();
    const shown = withoutPasswords(url);
    let socket: WebSocketLike;
    let remoteAddress: string;
    try {
      remoteAddress = new URL(url).host;
      socket = new implementation(url);
    } catch (cause) {
      throw new RingletError("BAD_URL", `${shown} is not a valid WebSocket URL (ws://host:port)`, {
        cause,
      });
    }
    const peer = { remoteAddress, isEncrypted: url.startsWith("wss:") };
    /** The callbacks of unanswered text pings. Undefined unless the node accepts them. */
    let pings: (() => void)[] | undefined;
    const stream = streamOver(socket, peer, () => {
      pings ??= [];
      pings.shift()?.();
    });
    stream.ping = (answered) => {
      if (pings === undefined) return false;
      pings.push(answered);
      socket.send(TEXT_PING);
      return true;
    };
    const timer = realTimer(DIAL_TIMEOUT_MS, () => {
      reject(new RingletError("DIAL_TIMEOUT", `${shown} does not answer`));
      socket.close();
    });
    socket.addEventListener("open", () => {
      timer.cancel();
      // Ask whether the node accepts text pings.
      socket.send(new Uint8Array(0));
      resolve(stream);
    });
    socket.addEventListener("close", (event) => {
      timer.cancel();
      reject(closeError(shown, event));
    });
  });
}

export function noWebSocket(): RingletError {
  return new RingletError(
    "NO_WEBSOCKET",
    "this runtime has no WebSocket: pass a class from a package such as ws as the WebSocket option",
  );
}

/** Wraps a standard WebSocket in a stream. `ponged`, if given, is called for each TEXT_PONG. */
export function streamOver(
  socket: WebSocketLike,
  peer: { readonly remoteAddress: string; readonly isEncrypted: boolean },
  ponged?: () => void,
): ByteStream {
  socket.binaryType = "arraybuffer";
  const stream = new WebSocketStream(messageSocket(socket), { ...peer, localAddress: "" });
  socket.addEventListener("message", ({ data }) => {
    if (data === TEXT_PONG && ponged !== undefined) ponged();
    else stream.received(data instanceof ArrayBuffer ? new Uint8Array(data) : undefined);
  });
  // The "error" event has no details, and is always followed by "close".
  socket.addEventListener("error", () => {});
  socket.addEventListener("close", (event) =>
    stream.closed(
      event.wasClean && ENDS.has(event.code) ? undefined : closeError(peer.remoteAddress, event),
    ),
  );
  return stream;
}

function closeError(to: string, { code, reason }: SocketEnd): RingletError {
  return new RingletError(
    "DIAL_FAILED",
    `the WebSocket to ${to} was closed (${code}${reason === "" ? "" : `, ${reason}`})`,
  );
}

function messageSocket(socket: WebSocketLike): MessageSocket {
  // Workers do not implement `bufferedAmount`.
  const bufferedBytes = () => socket.bufferedAmount ?? 0;
  let waiting: (() => void) | undefined;
  const look = () => {
    if (bufferedBytes() !== 0 && socket.readyState === socket.OPEN) {
      realTimer(LOOK_MS, look);
      return;
    }
    const sent = waiting;
    waiting = undefined;
    sent?.();
  };
  return {
    get bufferedBytes() {
      return bufferedBytes();
    },
    send: (message, sent) => {
      socket.send(message);
      if (bufferedBytes() === 0) return;
      if (waiting === undefined) realTimer(LOOK_MS, look);
      waiting = sent;
    },
    pause: () => {},
    resume: () => {},
    close: (code, reason) => {
      try {
        socket.close(code, reason);
      } catch {
        // Browsers do not allow scripts to send most of the protocol's close codes.
        socket.close();
      }
    },
    terminate: () => socket.close(),
  };
}
