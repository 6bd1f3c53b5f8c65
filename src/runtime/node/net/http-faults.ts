/**
 * Responds to malformed and incomplete HTTP requests, in the error format of the door that received
 * them.
 */

import type { IncomingMessage, OutgoingHttpHeaders, Server, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { capitalised } from "../../../base/capitalised.ts";
import type { HttpRefusal } from "../../../doors/admin-http/stats.ts";
import { http } from "./http-module.ts";

/** Builds an error response in a door's format. `origin` is the request's Origin header. */
export type Refuse = (refusal: HttpRefusal, origin: string | null) => Response;

/** Builds a plain text error response. */
export const refuseAsText: Refuse = ({ status, reason }) =>
  new Response(`${capitalised(reason)}\n`, {
    status,
    headers: { "content-type": "text/plain; charset=utf-8", "cache-control": "no-store" },
  });

/** Sends an error response whenever the server's HTTP parser rejects a request. */
export function answerFaults(server: Server, refuse: Refuse, maxHeadBytes: number): void {
  /**
   * The response in progress on each connection. Once it has started, no error response can be
   * sent.
   */
  const answers = new WeakMap<Duplex, ServerResponse>();
  server.on("request", ({ socket }: IncomingMessage, outgoing: ServerResponse) => {
    answers.set(socket, outgoing);
    outgoing.once("close", () => answers.delete(socket));
  });
  server.on("clientError", (error: NodeJS.ErrnoException, socket: Duplex) => {
    const isLate = error.code === "ERR_HTTP_REQUEST_TIMEOUT";
    // Browsers and proxies open connections speculatively and may never send a request.
    const isUnused = isLate && (socket as Duplex & { bytesRead?: number }).bytesRead === 0;
    if (!socket.writable || isUnused || answers.get(socket)?.headersSent === true) {
      socket.destroy();
      return;
    }
    const response = refuse(faultOf(error, maxHeadBytes), null);
    void response.text().then((body) => {
      const headers = { ...Object.fromEntries(response.headers), connection: "close" };
      socket.end(message(response.status, headers, body), () => socket.destroy());
    });
  });
}

function faultOf({ code, message }: NodeJS.ErrnoException, maxHeadBytes: number): HttpRefusal {
  switch (code) {
    case "HPE_HEADER_OVERFLOW":
      return {
        status: 431,
        reason: `path and headers are longer than ${maxHeadBytes} bytes: send long values in the body`,
      };
    case "ERR_HTTP_REQUEST_TIMEOUT":
      return { status: 408, reason: "timed out waiting for the rest of the request" };
    case "HPE_INVALID_URL":
      return { status: 400, reason: "the path has characters that must be percent-encoded" };
    default:
      return { status: 400, reason: `this is not an HTTP request (${message})` };
  }
}

function message(status: number, headers: OutgoingHttpHeaders, body: string): string {
  const lines = Object.entries({ ...headers, "content-length": Buffer.byteLength(body) });
  const head = lines.map(([name, value]) => `${name}: ${value}\r\n`).join("");
  return `HTTP/1.1 ${status} ${http.STATUS_CODES[status]}\r\n${head}\r\n${body}`;
}
