// Sends an HTTP request to a node or a Worker. It does not use fetch(), which blocks some ports.

import type { IncomingHttpHeaders } from "node:http";
import { request as requestSecurely } from "node:https";
import type { HostPort } from "../../base/host-port.ts";
import { http } from "../../runtime/node/net/http-module.ts";
import { lookUpAhead } from "../../runtime/node/net/name-lookups.ts";
import type { TlsFiles } from "./tls-files.ts";

export interface HttpAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export interface HttpOptions {
  /** Set to use HTTPS. */
  readonly https?: TlsFiles | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  /** With a body, the method is POST instead of GET. */
  readonly body?: string;
  readonly timeoutMs?: number;
  /** Cancels the request, instead of the timeout. */
  readonly signal?: AbortSignal;
  /** How the body of the response is decoded. Default: UTF-8. */
  readonly encoding?: "utf8" | "latin1";
}

/** The default timeout of a request, in ms. */
export const ANSWER_TIMEOUT_MS = 5000;

/** Resolves to the response. Rejects with the connection error, or with TimeoutError. */
export async function httpRequest(
  { host, port }: HostPort,
  path: string,
  { https, headers = {}, body, timeoutMs = ANSWER_TIMEOUT_MS, ...more }: HttpOptions = {},
): Promise<HttpAnswer> {
  const resolved = more.signal === undefined ? await lookUpAhead(host) : {};
  return new Promise((resolve, reject) => {
    const signal = more.signal ?? AbortSignal.timeout(timeoutMs);
    const method = body === undefined ? "GET" : "POST";
    const options = {
      host,
      port,
      path,
      method,
      headers,
      signal,
      agent: false,
      ...resolved,
    } as const;
    const sent =
      https === undefined ? http.request(options) : requestSecurely({ ...options, ...https });
    sent.on("response", (answer) => {
      let text = "";
      answer.setEncoding(more.encoding ?? "utf8");
      answer.on("data", (part: string) => {
        text += part;
      });
      answer.on("end", () =>
        resolve({ status: answer.statusCode ?? 0, headers: answer.headers, body: text }),
      );
      answer.on("error", reject);
    });
    sent.on("error", (error) => reject(signal.aborted ? signal.reason : error));
    sent.end(body);
  });
}
