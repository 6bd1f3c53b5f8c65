// Sends single HTTP requests over persistent connections, with timeouts and bounded replies. It
// never retries or follows a redirect. It uses node:http, because fetch() takes about four times
// the processor time per request.

import type * as http from "node:http";
import { offAbort, onAbort } from "../../../base/on-abort.ts";
import { clearTimeout, performance, type RealTimer, setTimeout } from "../real-time.ts";
import { CONNECT_MS, HttpRoute, withCode } from "./http-route.ts";
import { joined } from "./objects.ts";

export interface HttpRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | undefined;
  /** The limit for the body of a reply with status 200. */
  readonly maxBytes: number;
  /** The request fails unless it finishes, or transfers another step, within this time. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

export interface HttpReply {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  /** The time from the last step of the request to the reply's headers. */
  readonly waitedMs: number;
  /** Undefined if the body exceeds its limit. */
  readonly body: Uint8Array | undefined;
}

export class HttpClient {
  readonly #route: HttpRoute;
  readonly #letsProcessExit: boolean;

  constructor(server: URL, proxy: URL | undefined, letsProcessExit = false) {
    this.#letsProcessExit = letsProcessExit;
    this.#route = new HttpRoute(server, proxy);
  }

  /** Rejects with the socket's error, with the code ETIMEDOUT, or with the signal's reason. */
  send({
    method,
    url,
    headers,
    body,
    maxBytes,
    timeoutMs,
    signal,
  }: HttpRequest): Promise<HttpReply> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const request = this.#route.request(method, url, headers);
      const bytes = body?.length ?? 0;
      const stepMs = timeoutMs + Math.min(bytes, MAX_BUFFERED_BYTES) / MIN_UPLOAD_BYTES_PER_MS;
      let timer: RealTimer | undefined;
      let steppedAt = 0;
      let isSent = false;
      let isSettled = false;

      const settle = (mayReuse: boolean): boolean => {
        if (isSettled) return false;
        isSettled = true;
        clearTimeout(timer);
        offAbort(signal, abort);
        if (mayReuse) return true;
        // Once the reply has ended, destroying only the request would leave its socket in the pool.
        request.socket?.destroy();
        request.destroy();
        return true;
      };
      const fail = (error: unknown): void => {
        if (settle(false)) reject(error);
      };
      const abort = (): void => fail(signal!.reason);
      const allow = (ms: number): void => {
        clearTimeout(timer);
        steppedAt = performance.now();
        if (isSettled) return;
        timer = setTimeout(() => fail(withCode("ETIMEDOUT")), ms);
        if (this.#letsProcessExit) timer.unref();
      };
      const sendFrom = (at: number): void => {
        if (isSettled) return;
        if (body !== undefined && bytes - at > UPLOAD_STEP_BYTES) {
          request.write(body.subarray(at, at + UPLOAD_STEP_BYTES), (error) => {
            if (error) return;
            allow(stepMs);
            sendFrom(at + UPLOAD_STEP_BYTES);
          });
        } else {
          isSent = true;
          request.end(body?.subarray(at));
        }
      };
      const receive = (response: http.IncomingMessage): void => {
        const status = response.statusCode!;
        const waitedMs = performance.now() - steppedAt;
        const limit = status === 200 ? maxBytes : MAX_ERROR_BYTES;
        const finish = (chunks: Uint8Array[] | undefined): void => {
          // A server may reply before it has read the whole request, and then close the connection.
          const wasRead = isSent && (bytes === 0 || status < 300);
          if (!settle(wasRead && chunks !== undefined)) return;
          const reply = { status, headers: response.headers, waitedMs };
          resolve(
            chunks === undefined
              ? { ...reply, body: undefined }
              : joined(chunks).then((all) => ({ ...reply, body: all })),
          );
        };
        const length = Number(response.headers["content-length"] ?? Number.NaN);
        const chunks: Uint8Array[] = [];
        let received = 0;
        let nextStep = DOWNLOAD_STEP_BYTES;
        response.on("error", fail);
        if (length > limit) {
          finish(undefined);
          return;
        }
        response.on("data", (chunk: Uint8Array) => {
          received += chunk.length;
          if (received > limit) return finish(undefined);
          chunks.push(chunk);
          if (received < nextStep) return;
          nextStep = received + DOWNLOAD_STEP_BYTES;
          allow(timeoutMs);
        });
        response.on("end", () => {
          if (received < length && status !== 204) fail(withCode("ECONNRESET"));
          else finish(chunks);
        });
      };

      onAbort(signal, abort);
      request.on("error", fail).on("response", receive);
      request.on("socket", (socket) => {
        if (this.#letsProcessExit) socket.unref();
        allow(socket.connecting ? CONNECT_MS : stepMs);
        if (socket.connecting) socket.once("connect", () => allow(stepMs));
      });
      allow(Math.max(CONNECT_MS, stepMs));
      sendFrom(0);
    });
  }

  close(): void {
    this.#route.close();
  }
}

const DOWNLOAD_STEP_BYTES = 64 * 1024;
const UPLOAD_STEP_BYTES = 256 * 1024;
/** Socket buffers hide this much of an upload's progress, so an upload gets time to drain them. */
const MAX_BUFFERED_BYTES = 4 * 1024 * 1024;
const MIN_UPLOAD_BYTES_PER_MS = 128;
const MAX_ERROR_BYTES = 64 * 1024;
