// Sends a GET request to a node's HTTP endpoint. It does not use fetch(), which blocks some ports.

import { get } from "node:http";
import { get as getSecurely } from "node:https";
import type { HostPort } from "../base/host-port.ts";
import type { TlsFiles } from "./node-session.ts";

export interface HttpAnswer {
  readonly status: number;
  readonly body: string;
}

/** Request timeout, in ms. */
export const ANSWER_TIMEOUT_MS = 5000;

/**
 * Resolves to the response. Uses HTTPS if `https` is given. Rejects with the connection error, or
 * with TimeoutError.
 */
export function httpGet(
  { host, port }: HostPort,
  path: string,
  https?: TlsFiles,
): Promise<HttpAnswer> {
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(ANSWER_TIMEOUT_MS);
    const options = { host, port, path, signal, agent: false } as const;
    const request = https === undefined ? get(options) : getSecurely({ ...options, ...https });
    request.on("response", (answer) => {
      let body = "";
      answer.setEncoding("utf8");
      answer.on("data", (text: string) => {
        body += text;
      });
      answer.on("end", () => resolve({ status: answer.statusCode ?? 0, body }));
      answer.on("error", reject);
    });
    request.on("error", (error) => reject(signal.aborted ? signal.reason : error));
  });
}
