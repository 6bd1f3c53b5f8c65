// Requests and responses as plain objects. On Node.js, a Request and a Response of the Fetch API
// cost several times as much as the command that they carry.

import type { HttpClient } from "../admin-http/page.ts";
import type { WebBody } from "./written-reply.ts";

/** The parts of a Request that precede its body. Header names must be given in lower case. */
export interface RequestHead {
  readonly url: string;
  readonly method: string;
  readonly headers: Pick<Headers, "get">;
}

/** The part of an AbortSignal that reports the end of a request. See HttpClient.socket. */
export interface EndSignal {
  readonly aborted: boolean;
  addEventListener(type: "abort", listener: () => void): void;
}

export interface PlainRequest extends RequestHead {
  readonly signal: EndSignal;
  /** Returns the body, or undefined if it is too long. Call it only once. */
  readonly takeBody: () => Uint8Array | Promise<Uint8Array | undefined>;
}

export interface PlainResponse {
  readonly status: number;
  /** The receiver may change them. */
  readonly headers: Record<string, string>;
  /** A streamed body stays open as long as the client is connected. */
  readonly body: WebBody | ReadableStream<Uint8Array>;
}

/** Handles a request. It never rejects: failures become error responses. */
export type PlainHandler = (request: PlainRequest, client: HttpClient) => Promise<PlainResponse>;
