/**
 * Responds to malformed and incomplete HTTP requests, in the error format of the door that received
 * them.
 */

import type { OutgoingHttpHeaders } from "node:http";
import { capitalised } from "../../../base/capitalised.ts";
import type { HttpRefusal } from "../../../doors/admin-http/stats.ts";
import type { HttpConnection } from "./http-connection.ts";
import { http } from "./http-module.ts";

/** Builds an error response in a door's format. `origin` is the request's Origin header. */
export type Refuse = (refusal: HttpRefusal, origin: string | null) => Response;

/** Builds a plain text error response. */
export const refuseAsText: Refuse = ({ status, reason }) =>
  new Response(`${capitalised(reason)}\n`, {
    status,
    headers: { "content-type": "text/plain; charset=utf-8", "cache-control": "no-store" },
  });

/** Closes a connection whose request cannot be read, after `response` if it can still be sent. */
export function refuseAndClose(connection: HttpConnection, response: Response): void {
  connection.stopParsing();
  if (!connection.writable || connection.response?.headersSent === true) {
    connection.destroy();
    return;
  }
  void response.text().then((body) => {
    const headers = { ...Object.fromEntries(response.headers), connection: "close" };
    connection.end(message(response.status, headers, body), () => connection.destroy());
  });
}

/** Describes an error of the HTTP parser. */
export function faultOf(
  { code, message }: NodeJS.ErrnoException,
  maxHeadBytes: number,
): HttpRefusal {
  switch (code) {
    case "HPE_HEADER_OVERFLOW":
      return {
        status: 431,
        reason: `path and headers are longer than ${maxHeadBytes} bytes: send long values in the body`,
      };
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
