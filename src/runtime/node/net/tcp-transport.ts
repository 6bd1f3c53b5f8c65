/** The TCP transport between members, and outbound TCP connections to backends and other peers. */

import type { DialBackend } from "../../../backend/backend.ts";
import { RingletError } from "../../../base/errors.ts";
import type { HostPort } from "../../../base/host-port.ts";
import type { PeerAddress, Transport } from "../../../transport/transport.ts";
import { podServiceOf } from "./hosts-file.ts";
import { NameLookups } from "./name-lookups.ts";
import { listenTcp } from "./tcp.ts";
import { SharedBuffers, TcpStream } from "./tcp-stream.ts";

/**
 * Creates a transport for one node. Its outbound connections share their read and write buffers.
 * `from` is the local address to connect from. If it is undefined, the system chooses.
 */
export function tcpTransport(from?: HostPort): Transport {
  const buffers = new SharedBuffers();
  const lookups = new NameLookups();
  const local = from === undefined ? {} : { localAddress: from.host, localPort: from.port };
  return {
    dns: { otherNameOf: podServiceOf },
    dial: (address, timeoutMs) => dial({ ...address, ...local }, timeoutMs, buffers, lookups),
    listen: ({ host, port }, accept) => listenTcp(host, port, accept),
  };
}

/** Returns a function that connects to a backend over TCP or a Unix socket. */
export function dialBackend(): DialBackend {
  const buffers = new SharedBuffers();
  const lookups = new NameLookups();
  return (address, timeoutMs) => dial(address, timeoutMs, buffers, lookups);
}

/**
 * Returns a function that connects to external peers. Its buffers are allocated on first use,
 * because most nodes have no such peers.
 */
export function dialPrograms(): Transport["dial"] {
  let buffers: SharedBuffers | undefined;
  const lookups = new NameLookups();
  return (address, timeoutMs) => {
    buffers ??= new SharedBuffers();
    return dial(address, timeoutMs, buffers, lookups);
  };
}

async function dial(
  address: PeerAddress | { readonly path: string },
  timeoutMs: number,
  buffers: SharedBuffers,
  lookups: NameLookups,
): Promise<TcpStream> {
  try {
    if ("path" in address) return await TcpStream.dialled(address, timeoutMs, buffers);
    return await lookups.connect(address.host, timeoutMs, (lookup) =>
      TcpStream.dialled({ ...address, ...lookup }, timeoutMs, buffers),
    );
  } catch (error) {
    const at = "path" in address ? address.path : `${address.host}:${address.port}`;
    throw dialError(at, error as NodeJS.ErrnoException);
  }
}

/** Converts a connection error to RingletError DIAL_REFUSED, DIAL_TIMEOUT or DIAL_FAILED. */
export function dialError(at: string, cause: NodeJS.ErrnoException): RingletError {
  switch (cause.code) {
    case "ECONNREFUSED":
    case "ENOENT":
      return new RingletError("DIAL_REFUSED", `nothing listens on ${at}`, { cause });
    case "ETIMEDOUT": {
      const what =
        cause.syscall === "getaddrinfo" ? `cannot connect to ${at}` : `${at} does not answer`;
      return new RingletError("DIAL_TIMEOUT", `${what}: ${cause.message}`, { cause });
    }
    default:
      return new RingletError("DIAL_FAILED", `cannot connect to ${at}: ${cause.message}`, {
        cause,
      });
  }
}
