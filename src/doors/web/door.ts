/**
 * The web door: commands of Redis for programs that have no TCP, in JSON over HTTP, and as RESP over a WebSocket. Each request, and
 * each WebSocket, is a client of the RESP door, with its rules, its limits and its password.
 */
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { MemoryClient } from "../../client/memory-client.ts";
import type { ClientCodec } from "../../codec/client-codec.ts";
import type { RequestLimits } from "../../codec/request-writer.ts";
import { hostOf } from "../../link/failure.ts";
import { RepeatedLog } from "../../link/repeated-log.ts";
import { CLOSINGS, type ClosingReason } from "../../transport/closing.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { HttpClient, HttpRefusal } from "../http/stats.ts";
import { failure, pageAt, reply, type WebAnswer } from "./commands.ts";
import { DisconnectProbe } from "./disconnect-probe.ts";
import { errorJson, formatOf, JSON_TYPE } from "./formats.ts";
import { foreignOrigin, isAllowedOrigin, refusePage } from "./origins.ts";
import { readTarget, type Target } from "./path-command.ts";

export interface WebDoorParts {
  readonly runtime: Pick<Runtime, "after" | "every">;
  readonly settings: Settings;
  readonly codec: ClientCodec;
  /** What a command may be. */
  readonly limits: RequestLimits;
  readonly log: Logger;
  /** Whether nothing is asked of clients: no password, no ticket. */
  readonly isOpen: () => boolean;
  /** Takes a client of the RESP door in. */
  readonly accept: (stream: ByteStream) => void;
}

/** What becomes of a request: "ok", or why it was refused. */
export const WEB_OUTCOMES = ["ok", "error", "origin", "password", "request"] as const;
export type WebOutcome = (typeof WEB_OUTCOMES)[number];

export class WebDoor {
  readonly #parts: WebDoorParts;
  /** Requests by what became of them, and WebSockets that were let in or refused. */
  readonly requests: Record<WebOutcome, number> = {
    ok: 0,
    error: 0,
    origin: 0,
    password: 0,
    request: 0,
  };
  /** WebSockets that this side has closed, by code. */
  readonly socketsClosed = new Map<number, number>();
  readonly #said: RepeatedLog;
  socketsAccepted = 0;
  socketsRefused = 0;

  constructor(parts: WebDoorParts) {
    this.#parts = parts;
    this.#said = new RepeatedLog(parts.log);
    for (const { code } of Object.values(CLOSINGS)) this.socketsClosed.set(code, 0);
  }

  /** Answers a request; never rejects. */
  async answer(request: Request, client: HttpClient): Promise<Response> {
    const { method, headers, signal } = request;
    const origin = headers.get("origin");
    const allowed = this.#parts.settings.get("webOrigins");
    const foreign = refusePage(request, { allowed, isOpen: this.#parts.isOpen() });
    if (foreign !== undefined) return this.refuse({ status: 403, reason: foreign }, origin);
    if (method === "OPTIONS") {
      this.requests.ok++;
      return new Response(null, { status: 204, headers: { ...sharedWith(origin), ...PREFLIGHT } });
    }
    const target = readTarget(client.target ?? targetOf(request.url));
    const { methods, read, run } = pageAt(target);
    if (!methods.includes(method)) {
      const reason = `${target.path} accepts ${methods.join(", ")}, not ${method}: ${USAGE}`;
      const refusal = this.refuse({ status: 405, reason }, origin);
      refusal.headers.set("allow", methods.join(", "));
      return refusal;
    }
    const encoding = headers.get("content-encoding") ?? "identity";
    if (encoding.toLowerCase() !== "identity") {
      const reason = `compressed bodies (${encoding}) are not accepted: send the body as it is`;
      return this.refuse({ status: 415, reason }, origin);
    }
    try {
      const commands = read(target, await bodyOf(request));
      const { codec, settings, runtime } = this.#parts;
      const format = formatOf(target, headers, codec, settings.get("outputLimitBytes") || Infinity);
      const { remoteAddress, openPipe } = client;
      const probe = openPipe && new DisconnectProbe({ openPipe, runtime, format, signal });
      const peer = { remoteAddress, probePeer: probe?.isConnected };
      const answered = this.#asClient(request, peer, target, (connection) =>
        run(connection, commands, format, { runtime, method }),
      );
      const result = await (probe?.respond(answered) ?? answered);
      return this.#respond(OUTCOME_OF.get(result.status) ?? "error", result, origin);
    } catch (error) {
      const reason = error instanceof RingletError ? error.message : "the request failed";
      const status = error instanceof RingletError ? STATUS_OF.get(error.code) : undefined;
      if (status !== undefined) return this.refuse({ status, reason }, origin);
      return this.#respond("error", { status: 503, body: errorJson(`ERR ${reason}`) }, origin);
    }
  }

  /** The answer to a request that brings this Origin and of which nothing was run; also to one that could not be given to answer(). */
  refuse({ status, reason }: HttpRefusal, origin: string | null): Response {
    const body = errorJson(`ERR nothing was run: ${reason}`);
    const outcome = status === 403 ? "origin" : "request";
    return this.#respond(outcome, { status, body }, this.#isAllowed(origin) ? origin : null);
  }

  /** Why a WebSocket is refused that brings this Origin (null: none); undefined: it is not. */
  refuseSocket(origin: string | null): string | undefined {
    if (this.#isAllowed(origin)) return undefined;
    this.socketsRefused++;
    return foreignOrigin(origin!);
  }

  /** Takes a WebSocket in, whose messages are a stream of RESP. */
  acceptSocket(stream: ByteStream): void {
    this.socketsAccepted++;
    this.#parts.accept(stream);
  }

  /** A WebSocket was closed by this side, with a code of CLOSINGS. */
  closedSocket(remoteAddress: string, code: number): void {
    this.socketsClosed.set(code, this.socketsClosed.get(code)! + 1);
    const fault = FAULTS.find((why) => CLOSINGS[why].code === code);
    if (fault === undefined) return;
    const host = hostOf(remoteAddress);
    const { text } = CLOSINGS[fault];
    this.#said.say(`${host} ${code}`, text, `Closed a WebSocket of ${host} (${code}): ${text}.`);
  }

  /** Runs `work` with a connection that has the rights of the request, and ends with it. */
  async #asClient(
    request: Request,
    peer: Pick<ByteStream, "remoteAddress" | "probePeer">,
    target: Target,
    work: (connection: MemoryClient) => Promise<WebAnswer>,
  ): Promise<WebAnswer> {
    const { codec, limits } = this.#parts;
    const connection = new MemoryClient({ codec, limits, ...peer, isWhole: true });
    const hangUp = () => connection.hangUp();
    request.signal.addEventListener("abort", hangUp);
    if (request.signal.aborted) hangUp();
    const end = (answer?: WebAnswer): void => {
      // A stream ends with the request.
      if (answer?.body instanceof ReadableStream) return;
      request.signal.removeEventListener("abort", hangUp);
      hangUp();
    };
    let answer: WebAnswer | undefined;
    try {
      const bearer = /^Bearer +(\S+)$/i.exec(request.headers.get("authorization") ?? "")?.[1];
      const token = bearer ?? target.token;
      // What is sent before the door takes the client in hears why it does not.
      const known = token === undefined ? undefined : reply(connection, ["AUTH", token]);
      const done = work(connection);
      this.#parts.accept(connection);
      done.catch(() => {});
      const greeting = await known;
      answer = greeting?.type === "error" ? failure(greeting.text) : await done;
      return answer;
    } finally {
      end(answer);
    }
  }

  #isAllowed(origin: string | null): boolean {
    return isAllowedOrigin(origin, this.#parts.settings.get("webOrigins"));
  }

  #respond(
    outcome: WebOutcome,
    { status, type = JSON_TYPE, body }: WebAnswer,
    origin: string | null,
  ): Response {
    this.requests[outcome]++;
    const who = status === 401 ? { "www-authenticate": "Bearer" } : {};
    const headers = { "content-type": type, ...COMMON_HEADERS, ...who, ...sharedWith(origin) };
    return new Response(body, { status, headers });
  }
}

/** What clients do wrong and nobody else tells the operator of. */
const FAULTS: readonly ClosingReason[] = ["noFrame", "notBinary", "noRequest", "tooLong"];

const OUTCOME_OF: ReadonlyMap<number, WebOutcome> = new Map([
  [200, "ok"],
  [401, "password"],
]);

/** Of errors that say that nothing was run. */
const STATUS_OF: ReadonlyMap<string, number> = new Map([
  ["BAD_REQUEST", 400],
  ["BAD_ARGUMENT", 400],
  ["TOO_LONG", 413],
]);

const USAGE =
  'POST a command as JSON to /, several to /pipeline, a transaction to /multi-exec: ["SET","key","value"]; or ask for /get/key; a WebSocket at / speaks RESP';

const COMMON_HEADERS = { "cache-control": "no-store", "x-content-type-options": "nosniff" };

/** How long a browser may remember what a page of an allowed origin may send, in s. */
const PREFLIGHT_SECONDS = 600;
const PREFLIGHT = {
  "access-control-allow-methods": "GET, HEAD, POST, PUT",
  "access-control-allow-headers": "*, authorization",
  "access-control-max-age": String(PREFLIGHT_SECONDS),
};

/** Lets a page of this origin read the answer. */
function sharedWith(origin: string | null): Record<string, string> {
  return origin === null ? {} : { "access-control-allow-origin": origin, vary: "origin" };
}

/** Path and query of a URL. */
function targetOf(url: string): string {
  const { pathname, search } = new URL(url);
  return `${pathname}${search}`;
}

/** The body; of GET and HEAD it has been left behind on the way, so one that was there is refused. */
async function bodyOf(request: Request): Promise<Uint8Array> {
  const { method, headers } = request;
  const isSent = headers.has("transfer-encoding") || Number(headers.get("content-length")) > 0;
  if ((method === "GET" || method === "HEAD") && isSent) {
    throw new RingletError("BAD_REQUEST", `${method} has no body: send it with POST or PUT`);
  }
  return new Uint8Array(await request.arrayBuffer());
}
