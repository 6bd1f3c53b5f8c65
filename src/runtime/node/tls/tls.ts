/** TLS listeners for clients, and the TLS transport between members. */

import type { Socket } from "node:net";
import { connect, createServer, type TLSSocket } from "node:tls";
import { RingletError } from "../../../base/errors.ts";
import type { ByteStream, Listener, RefusedStream } from "../../../transport/stream.ts";
import type { PeerAddress, Transport } from "../../../transport/transport.ts";
import type { ClientAdmission } from "../descriptors/admission.ts";
import { podServiceOf } from "../net/hosts-file.ts";
import { NameLookups } from "../net/name-lookups.ts";
import { type KeepAlive, keepConnectionsAlive, listenOn } from "../net/tcp.ts";
import { hostPort, SharedBuffers, TcpStream, timeoutError } from "../net/tcp-stream.ts";
import { dialError } from "../net/tcp-transport.ts";
import { clearTimeout, performance, type RealTimer, setTimeout } from "../real-time.ts";
import type { TlsIdentity } from "./identity.ts";
import { type Authentication, tlsFailure } from "./trust.ts";
import { exchangeVerdicts } from "./verdict.ts";

/** The maximum number of concurrent TLS handshakes per listener. Further connections are closed. */
export const MAX_PENDING_HANDSHAKES = 256;

export interface TlsOptions {
  readonly identity: TlsIdentity;
  /** Whether inbound connections must present a certificate. */
  readonly authentication: Authentication;
  /** The timeout of the TLS handshake, in ms. */
  readonly handshakeTimeoutMs: number;
}

/** Callbacks for inbound connections. */
interface Incoming {
  accept(stream: ByteStream): void;
  refused(connection: RefusedStream): void;
}

/**
 * Listens for clients at `address`. Port 0 selects any free port. An untrusted client is passed to
 * `refused` with its stream, so that it can be sent an error. Throws ListenError.
 */
export function listenTls(
  address: PeerAddress,
  tls: TlsOptions,
  { accept, refused }: Incoming,
  keepAlive?: KeepAlive,
  admission?: ClientAdmission,
): Promise<Listener> {
  const buffers = new SharedBuffers();
  return listenSecured(address, tls, {
    keepAlive,
    admission: { ...admission, protocol: undefined },
    secured: (socket, distrust) => {
      const stream = TcpStream.secured(socket, buffers);
      if (distrust === undefined) accept(stream);
      else refused({ remoteAddress: stream.remoteAddress, reason: distrust, stream });
    },
    refused,
  });
}

/**
 * Creates the TLS transport between members. Both sides present a certificate, and report whether
 * they trust the other's.
 */
export function tlsTransport(tls: TlsOptions): Transport {
  const buffers = new SharedBuffers();
  const lookups = new NameLookups();
  return {
    dns: { otherNameOf: podServiceOf },
    dial: (address, timeoutMs) => dial(address, timeoutMs, tls, buffers, lookups),
    listen: (address, accept, refused = () => {}) =>
      listenSecured(address, tls, {
        secured: (socket, distrust) => {
          const remoteAddress = hostPort(socket.remoteAddress, socket.remotePort);
          socket.on("error", () => {});
          void exchangeVerdicts(socket, distrust, tls.handshakeTimeoutMs).then((verdict) => {
            switch (verdict.kind) {
              case "trusted":
                if (!socket.destroyed) accept(TcpStream.secured(socket, buffers));
                return;
              case "refused":
                refused({ remoteAddress, reason: `it refuses this node: ${verdict.reason}` });
                return;
              case "refusing":
              case "broken":
                refused({ remoteAddress, reason: verdict.reason });
            }
          });
        },
        refused,
      }),
  };
}

/**
 * Callbacks of listenSecured(). `secured` is called after each handshake, with the reason if the
 * peer is not trusted.
 */
interface Secured extends Pick<Incoming, "refused"> {
  readonly keepAlive?: KeepAlive | undefined;
  readonly admission?: ClientAdmission;
  secured(socket: TLSSocket, distrust: string | undefined): void;
}

async function listenSecured(
  address: PeerAddress,
  { identity, authentication, handshakeTimeoutMs }: TlsOptions,
  { secured, refused, keepAlive, admission }: Secured,
): Promise<Listener> {
  const server = createServer({
    ...identity.options,
    // Untrusted peers are rejected after the handshake, so that they can be given the reason.
    requestCert: authentication !== "no",
    rejectUnauthorized: false,
    noDelay: true,
    allowHalfOpen: true,
  });
  keepConnectionsAlive(server, keepAlive);
  /** The timeout of each handshake in progress, by remote address. */
  const pending = new Map<string, RealTimer>();
  const settle = (remoteAddress: string) => {
    clearTimeout(pending.get(remoteAddress));
    pending.delete(remoteAddress);
  };
  server.on("connection", (socket: Socket) => {
    const remoteAddress = hostPort(socket.remoteAddress, socket.remotePort);
    if (pending.size >= MAX_PENDING_HANDSHAKES) {
      socket.destroy();
      return;
    }
    const timer = setTimeout(() => {
      refused({ remoteAddress, reason: "the TLS handshake timed out" });
      socket.destroy();
    }, handshakeTimeoutMs);
    pending.set(remoteAddress, timer);
    socket.on("close", () => settle(remoteAddress));
  });
  server.on("secureConnection", (socket) => {
    settle(hostPort(socket.remoteAddress, socket.remotePort));
    secured(socket, identity.trust.distrustOf(socket, authentication));
  });
  server.on("tlsClientError", (error, socket) => {
    const reason = tlsFailure(error);
    const remoteAddress = hostPort(socket.remoteAddress, socket.remotePort);
    socket.destroy();
    if (reason !== undefined) refused({ remoteAddress, reason });
  });
  const unsubscribe = identity.attach(server);
  try {
    const listener = await listenOn(server, address, admission);
    return {
      ...listener,
      close: () => {
        unsubscribe();
        return listener.close();
      },
    };
  } catch (error) {
    unsubscribe();
    throw error;
  }
}

/**
 * Connects to a member. Rejects with RingletError DIAL_UNTRUSTED if either side does not trust the
 * other, or with another DIAL_* code.
 */
async function dial(
  address: PeerAddress,
  timeoutMs: number,
  { identity }: TlsOptions,
  buffers: SharedBuffers,
  lookups: NameLookups,
): Promise<TcpStream> {
  const at = hostPort(address.host, address.port);
  const deadline = performance.now() + timeoutMs;
  const socket = await lookups
    .connect(address.host, timeoutMs, (lookup) =>
      connectSecured({ ...address, ...lookup }, timeoutMs, identity),
    )
    .catch((error) => {
      throw dialError(at, error);
    });
  const left = Math.max(1, deadline - performance.now());
  const verdict = await exchangeVerdicts(socket, identity.trust.distrustOf(socket, "yes"), left);
  switch (verdict.kind) {
    case "trusted":
      return TcpStream.secured(socket, buffers);
    case "refusing":
      throw new RingletError("DIAL_UNTRUSTED", `refused the peer at ${at}: ${verdict.reason}`);
    case "refused":
      throw new RingletError(
        "DIAL_UNTRUSTED",
        `the peer at ${at} refused this node: ${verdict.reason}`,
      );
    case "broken":
      throw new RingletError("DIAL_FAILED", `cannot connect to ${at}: ${verdict.reason}`);
  }
}

/**
 * Connects and completes the handshake without reading any data. Rejects with the error from
 * node:tls, or with the code ETIMEDOUT.
 */
function connectSecured(
  address: PeerAddress,
  timeoutMs: number,
  identity: TlsIdentity,
): Promise<TLSSocket> {
  const options = {
    ...address,
    secureContext: identity.context,
    // dial() rejects untrusted peers, so that it can give the reason. Host names are not checked,
    // because members are identified by their CA and may have any address.
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
    allowHalfOpen: true,
  };
  const socket = connect(options);
  socket.setNoDelay(true);
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => socket.destroy(timeoutError(timeoutMs)), timeoutMs);
    socket.on("error", reject);
    socket.on("close", () => clearTimeout(timer));
    socket.once("secureConnect", () => {
      clearTimeout(timer);
      resolve(socket);
    });
  });
}
