/** Translates errors from listen() into errors that explain the cause and the fix. */
import cluster from "node:cluster";
import { RingletError } from "../../../base/errors.ts";
import { formatHostPort } from "../../../base/host-port.ts";

/**
 * Thrown if a node cannot listen on an address. `code` is LISTEN_IN_USE, LISTEN_DENIED,
 * LISTEN_NO_ADDRESS or LISTEN_FAILED.
 */
export class ListenError extends RingletError {}

/**
 * An operating system error. It is declared here so that applications do not need the Node.js type
 * definitions.
 */
export type SystemError = Error & { readonly code?: string | undefined };

export function listenError(host: string, port: number, error: SystemError): ListenError {
  const at = formatHostPort({ host, port });
  switch (error.code) {
    case "EADDRINUSE":
      return new ListenError(
        "LISTEN_IN_USE",
        cluster.isWorker
          ? `${at} is in use by another program or another worker. Workers of node:cluster or PM2 cannot share a node's port, because each would have its own data. Start one node, and connect the workers to it as clients`
          : `${at} is in use by another program; stop it or choose another port`,
        { cause: error },
      );
    case "EACCES":
      return new ListenError(
        "LISTEN_DENIED",
        `this user is not permitted to listen on ${at}; choose a port above 1023`,
        { cause: error },
      );
    case "EADDRNOTAVAIL":
    case "EAFNOSUPPORT":
    case "ENOTFOUND":
    case "EAI_AGAIN":
      return new ListenError(
        "LISTEN_NO_ADDRESS",
        `${host} is not an address of this machine; use 127.0.0.1, 0.0.0.0 or the address of a local interface`,
        { cause: error },
      );
    default:
      return new ListenError("LISTEN_FAILED", `cannot listen on ${at}: ${error.message}`, {
        cause: error,
      });
  }
}
