/**
 * After the TLS handshake, two members first exchange one line each, so that both know why a
 * connection is rejected:
 *
 *   "RINGLET-TLS ok" LF                 the sender trusts the peer's certificate
 *   "RINGLET-TLS refused " reason LF    the sender does not, and closes the connection
 *
 * TLS alerts cannot express most reasons, and in TLS 1.3 the client finishes its handshake before
 * the server has checked the client's certificate.
 */

import type { TLSSocket } from "node:tls";
import { CLOSE_GRACE_MS } from "../net/tcp-stream.ts";
import { clearTimeout, setTimeout } from "../real-time.ts";

const GREETING = "RINGLET-TLS ";
const OK = "ok";
const REFUSED = "refused ";
const LF = 10;
/** The maximum length of the line. */
const MAX_LINE_BYTES = 512;

/** The result of the exchange. */
export type Verdict =
  | { readonly kind: "trusted" }
  /** This node rejects the peer. */
  | { readonly kind: "refusing"; readonly reason: string }
  /** The peer rejects this node. */
  | { readonly kind: "refused"; readonly reason: string }
  /** The peer does not follow the protocol. */
  | { readonly kind: "broken"; readonly reason: string };

/**
 * Sends this node's verdict and reads the peer's. If both sides trust each other, the socket is
 * paused and any bytes after the line remain unread. Otherwise the socket is closed.
 */
export function exchangeVerdicts(
  socket: TLSSocket,
  distrust: string | undefined,
  timeoutMs: number,
): Promise<Verdict> {
  socket.write(`${GREETING}${distrust === undefined ? OK : REFUSED + distrust}\n`);
  if (distrust !== undefined) {
    closeSoon(socket);
    return Promise.resolve({ kind: "refusing", reason: distrust });
  }
  return new Promise((resolve) => {
    let buffered: Buffer = Buffer.alloc(0);
    const end = (verdict: Verdict) => {
      clearTimeout(timer);
      socket.off("data", read).off("end", ended).off("close", ended);
      if (verdict.kind === "trusted") socket.pause();
      else socket.destroy();
      resolve(verdict);
    };
    const read = (bytes: Buffer) => {
      buffered = Buffer.concat([buffered, bytes]);
      const at = buffered.indexOf(LF);
      if (at < 0 && buffered.length < MAX_LINE_BYTES) return;
      const rest = buffered.subarray(at + 1);
      end(verdictOf(buffered.subarray(0, Math.max(at, 0)).toString("utf8")));
      if (rest.length > 0 && !socket.destroyed) socket.unshift(rest);
    };
    const ended = () => end(broken("it closed the connection"));
    const timer = setTimeout(() => end(broken("it did not respond in time")), timeoutMs);
    socket.on("data", read).on("end", ended).on("close", ended);
  });
}

function verdictOf(line: string): Verdict {
  const words = line.startsWith(GREETING) ? line.slice(GREETING.length) : undefined;
  if (words === OK) return { kind: "trusted" };
  if (words?.startsWith(REFUSED)) return { kind: "refused", reason: words.slice(REFUSED.length) };
  return broken("it is not a Ringlet node");
}

function broken(reason: string): Verdict {
  return { kind: "broken", reason };
}

/**
 * Flushes the output and closes the socket. Input is discarded, because closing with unread input
 * resets the connection, and the peer could lose the verdict.
 */
function closeSoon(socket: TLSSocket): void {
  socket.resume();
  socket.end();
  const timer = setTimeout(() => socket.destroy(), CLOSE_GRACE_MS);
  socket.on("end", () => socket.destroy()).on("close", () => clearTimeout(timer));
}
