// Gets a page of a node's HTTP door. Not by fetch(), which refuses some ports.

import { get } from "node:http";
import { get as getSecurely } from "node:https";
import type { HostPort } from "../base/host-port.ts";

export interface HttpAnswer {
  readonly status: number;
  readonly body: string;
}

/** What HTTPS needs besides the certificate authorities that are trusted anyway, in PEM. */
export interface HttpsFiles {
  /** Who has signed the node's certificate. */
  readonly ca?: string | undefined;
  /** What this side shows, and its key. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/** How long an answer may take, in ms. */
export const ANSWER_TIMEOUT_MS = 5000;

/** Resolves to the answer, over HTTPS with `https`; rejects with the error of the connection, or TimeoutError. */
export function httpGet(
  { host, port }: HostPort,
  path: string,
  https?: HttpsFiles,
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
