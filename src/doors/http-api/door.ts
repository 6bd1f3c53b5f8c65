/**
 * The web door (listener) serves Redis commands to applications that cannot use TCP: as JSON over
 * HTTP, and as RESP over a WebSocket. Each request and each WebSocket is a client of the RESP door,
 * so the same rules, limits and password apply.
 */

import type { Advice } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { TurnBudget } from "../../base/turn-budget.ts";
import type { MemoryClient } from "../../client/memory-client.ts";
import type { ClientCodec } from "../../codec/client-codec.ts";
import type { RequestLimits } from "../../codec/request-writer.ts";
import { hostOf } from "../../link/failure.ts";
import { RepeatedLog } from "../../link/repeated-log.ts";
import { CLOSINGS, type ClosingReason } from "../../transport/closing.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { HttpClient, HttpRefusal } from "../admin-http/stats.ts";
import { LARGE_REPLY_BYTES } from "../client-output.ts";
import { readBody } from "./body.ts";
import { failure, pageAt, reply, takesJson, type WebAnswer, type WebPage } from "./commands.ts";
import { DisconnectProbe } from "./disconnect-probe.ts";
import { errorJson, formatOf, JSON_TYPE } from "./formats.ts";
import { hasTooManyValues, MAX_JSON_VALUES } from "./json-command.ts";
import { foreignOrigin, isAllowedOrigin, refusePage } from "./origins.ts";
import { readTarget, type Target } from "./path-command.ts";
import { ResponseClient } from "./response-client.ts";
import { streamOf, WrittenReply, wholeBody } from "./written-reply.ts";

export interface WebDoorParts {
  readonly runtime: Pick<Runtime, "after" | "every" | "nextTurn" | "buffers">;
  readonly settings: Settings;
  readonly codec: ClientCodec;
  /** The size limits of a command. */
  readonly limits: RequestLimits;
  /** The size limit of a request body, which also applies if its length is not declared. */
  readonly maxBodyBytes: number;
  readonly log: Logger;
  /** Returns true if clients need neither a password nor a ticket. */
  readonly isOpen: () => boolean;
  /** Returns true if ACL users are defined. */
  readonly hasUsers: () => boolean;
  /** Hands a client to the RESP door. Returns its connection, unless the door refuses it. */
  readonly accept: (stream: ByteStream) =>
    | {
        readonly session: { readonly isRestricted: boolean };
        readonly isRefused?: boolean;
        readonly output?: { countBufferedReplies(): void; countUnencoded(bytes: number): void };
      }
    | undefined;
  /** Returns true if a refused client's HTTP connection of this age should be closed. */
  readonly isDueToClose?: (ageMs: number) => boolean;
}

/** Encoding this much as JSON delays the other clients by up to 10 ms. */
const ENCODED_TURN_BYTES = 1024 * 1024;

/** The outcomes of a request: "ok", or the reason why it failed. */
export const WEB_OUTCOMES = ["ok", "error", "origin", "password", "request"] as const;
export type WebOutcome = (typeof WEB_OUTCOMES)[number];

export class WebDoor {
  readonly #parts: WebDoorParts;
  /** Request counts by outcome. */
  readonly requests: Record<WebOutcome, number> = {
    ok: 0,
    error: 0,
    origin: 0,
    password: 0,
    request: 0,
  };
  /** Counts of WebSockets that this node closed, by close code. */
  readonly socketsClosed = new Map<number, number>();
  readonly #said: RepeatedLog;
  readonly #encoding: TurnBudget;
  socketsAccepted = 0;
  socketsRefused = 0;

  constructor(parts: WebDoorParts) {
    this.#parts = parts;
    this.#encoding = new TurnBudget(parts.runtime, ENCODED_TURN_BYTES);
    this.#said = new RepeatedLog(parts.log);
    for (const { code } of Object.values(CLOSINGS)) this.socketsClosed.set(code, 0);
  }

  /** Handles a request. `page` replaces the endpoint that the path selects. Never rejects. */
  async answer(request: Request, client: HttpClient, page?: WebPage): Promise<Response> {
    const { method, headers, signal } = request;
    const origin = headers.get("origin");
    const allowed = this.#parts.settings.get("webOrigins");
    const foreign = refusePage(
      request,
      { allowed, isOpen: this.#parts.isOpen() },
      this.#parts.settings.advice,
    );
    if (foreign !== undefined) return this.refuse({ status: 403, reason: foreign }, origin);
    if (method === "OPTIONS") {
      this.requests.ok++;
      return preflightResponse(origin);
    }
    const target = readTarget(client.target ?? targetOf(request.url));
    const { methods, read, run } = page ?? pageAt(target);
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
      const body = await bodyOf(request, this.#parts.maxBodyBytes, client.chargeBody);
      if (takesJson(target) && hasTooManyValues(body)) {
        const login = await this.#checkFullAccess(request, client, target);
        if (login.status !== 200) return this.#respondWith(login, origin);
      }
      const commands = read(target, body);
      const { codec, settings, runtime } = this.#parts;
      const format = formatOf(
        target,
        headers,
        codec,
        settings.get("outputLimitBytes") || Infinity,
        settings.advice,
      );
      const { remoteAddress, openPipe } = client;
      const probe = openPipe && new DisconnectProbe({ openPipe, runtime, format, signal });
      const peer = { remoteAddress, probePeer: probe?.isConnected, socket: client.socket };
      const answered = this.#asClient(request, peer, target, (connection) =>
        run(connection, commands, format, { runtime, method }),
      );
      const answer = await (probe?.respond(answered) ?? answered);
      const response = this.#respondWith(answer, origin, client.socket !== undefined);
      // A load balancer chooses another member only for a new connection.
      if (answer.isRefused && this.#parts.isDueToClose?.(client.connectionAgeMs ?? 0))
        response.headers.set("connection", "close");
      return response;
    } catch (error) {
      const reason = error instanceof RingletError ? error.message : "the request failed";
      const status = error instanceof RingletError ? STATUS_OF.get(error.code) : undefined;
      if (status !== undefined) return this.refuse({ status, reason }, origin);
      return this.#respond("error", { status: 503, body: errorJson(`ERR ${reason}`) }, origin);
    }
  }

  /**
   * Builds the response for a request that was refused before anything ran, including a request
   * that could not be passed to answer().
   */
  refuse({ status, reason }: HttpRefusal, origin: string | null): Response {
    const body = errorJson(`ERR nothing was run: ${reason}`);
    const outcome = status === 403 ? "origin" : "request";
    return this.#respond(outcome, { status, body }, this.#isAllowed(origin) ? origin : null);
  }

  /**
   * Returns the reason for refusing a WebSocket with this Origin header (null if absent), or
   * undefined to accept it.
   */
  refuseSocket(origin: string | null): string | undefined {
    if (this.#isAllowed(origin)) return undefined;
    this.socketsRefused++;
    return foreignOrigin(origin!, this.#parts.settings.advice);
  }

  /** Accepts a WebSocket whose messages carry a RESP stream. */
  acceptSocket(stream: ByteStream): void {
    this.socketsAccepted++;
    this.#parts.accept(stream);
  }

  /** Records that this node closed a WebSocket, with a code from CLOSINGS. */
  closedSocket(remoteAddress: string, code: number): void {
    this.socketsClosed.set(code, this.socketsClosed.get(code)! + 1);
    const fault = FAULTS.find((why) => CLOSINGS[why].code === code);
    if (fault === undefined) return;
    const host = hostOf(remoteAddress);
    const { text } = CLOSINGS[fault];
    this.#said.say(`${host} ${code}`, text, `Closed a WebSocket of ${host} (${code}): ${text}.`);
  }

  /**
   * Checks the credentials of a request before its many values are parsed. Resolves to status 200 or
   * to the refusal of the client. Rejects with RingletError TOO_LONG for a restricted ticket.
   */
  #checkFullAccess(request: Request, { remoteAddress }: HttpClient, target: Target) {
    return this.#asClient(request, { remoteAddress }, target, async (connection, isRestricted) => {
      const pong = await reply(connection, ["PING"]);
      if (pong.type === "error") return failure(pong.text);
      if (!isRestricted()) return { status: 200, body: "" };
      throw new RingletError(
        "TOO_LONG",
        `the body has more than ${MAX_JSON_VALUES} JSON values, which needs the password or a ticket for all keys. Split the request`,
      );
    });
  }

  /** Runs `work` on a connection that has the request's credentials and closes with the request. */
  async #asClient(
    request: Request,
    {
      socket,
      ...peer
    }: Pick<ByteStream, "remoteAddress" | "probePeer"> & Pick<HttpClient, "socket">,
    target: Target,
    work: (connection: MemoryClient, isRestricted: () => boolean) => Promise<WebAnswer>,
  ): Promise<WebAnswer> {
    const { codec, limits, runtime } = this.#parts;
    const connection = new ResponseClient({ codec, limits, ...peer, isWhole: true });
    connection.quietSince = socket?.quietSince;
    const hangUp = () => connection.hangUp();
    request.signal.addEventListener("abort", hangUp);
    if (request.signal.aborted) hangUp();
    let accepted: ReturnType<WebDoorParts["accept"]>;
    if (socket !== undefined) {
      const countWaiting = (bytes: number) => accepted?.output?.countUnencoded(bytes);
      connection.pacing = { budget: this.#encoding, pool: runtime.buffers, countWaiting };
    }
    const end = (body: WebAnswer["body"] = ""): void => {
      // A streamed or long response keeps its connection until the request is aborted.
      if (body instanceof ReadableStream) {
        // A subscriber that had to wait for its turn would fall behind the publishers.
        connection.endPacing();
        return;
      }
      if (socket !== undefined && body.length >= LARGE_REPLY_BYTES) {
        connection.holdResponse(socket, body.length);
        accepted?.output?.countBufferedReplies();
        return;
      }
      request.signal.removeEventListener("abort", hangUp);
      hangUp();
    };
    let answer: WebAnswer | undefined;
    try {
      // Without users, Basic credentials can only be meant for a reverse proxy.
      const basic = this.#parts.hasUsers() ? basicCredentials(request.headers) : undefined;
      const token = secretOf(request, target) ?? basic;
      // Queue the commands before the door accepts the client, so that they receive the reason if
      // it refuses.
      const known = token === undefined ? undefined : reply(connection, ["AUTH", token]);
      const done = work(connection, () => accepted?.session.isRestricted !== false);
      accepted = this.#parts.accept(connection);
      done.catch(() => {});
      const greeting = await known;
      answer = greeting?.type === "error" ? failure(greeting.text) : await done;
      return accepted?.isRefused ? { ...answer, isRefused: true } : answer;
    } finally {
      end(answer?.body);
      // The listener above shares this scope, and would keep a second copy of the body in memory.
      answer = undefined;
    }
  }

  #isAllowed(origin: string | null): boolean {
    return isAllowedOrigin(origin, this.#parts.settings.get("webOrigins"));
  }

  /** `takesParts` is true if the runtime sends a stream with the length that its header declares. */
  #respondWith(answer: WebAnswer, origin: string | null, takesParts = false): Response {
    const outcome = OUTCOME_OF.get(answer.status) ?? "error";
    const { body } = answer;
    if (!takesParts || !(body instanceof WrittenReply) || body.length < LARGE_REPLY_BYTES)
      return this.#respond(outcome, answer, origin);
    const response = this.#respond(outcome, { ...answer, body: streamOf(body) }, origin);
    response.headers.set("content-length", String(body.length));
    return response;
  }

  #respond(outcome: WebOutcome, answer: WebAnswer, origin: string | null): Response {
    this.requests[outcome]++;
    return responseOf(answer, origin);
  }
}

/** Returns the password or ticket in a request's Authorization header or query. */
export function secretOf(request: Request, target?: Target): string | Uint8Array | undefined {
  const bearer = /^Bearer +(\S+)$/i.exec(request.headers.get("authorization") ?? "")?.[1];
  return bearer ?? (target ?? readTarget(targetOf(request.url))).token;
}

/** Answers a request that cannot log in, without a node. `allowed` is the setting webOrigins. */
export function refuseLogin(
  request: Request,
  error: string,
  allowed: string,
  advice: Advice,
): Response {
  const origin = request.headers.get("origin");
  const foreign = refusePage(request, { allowed, isOpen: false }, advice);
  if (foreign !== undefined) {
    return responseOf({ status: 403, body: errorJson(`ERR nothing was run: ${foreign}`) }, null);
  }
  if (request.method === "OPTIONS") return preflightResponse(origin);
  return responseOf(failure(error), origin);
}

function responseOf({ status, type = JSON_TYPE, body }: WebAnswer, origin: string | null) {
  const who = status === 401 ? { "www-authenticate": "Bearer" } : {};
  const headers = { "content-type": type, ...COMMON_HEADERS, ...who, ...sharedWith(origin) };
  return new Response(body instanceof ReadableStream ? body : wholeBody(body), { status, headers });
}

const preflightResponse = (origin: string | null): Response =>
  new Response(null, { status: 204, headers: { ...sharedWith(origin), ...PREFLIGHT } });

/** Client errors that are logged here, because nothing else reports them to the operator. */
const FAULTS: readonly ClosingReason[] = ["noFrame", "notBinary", "noRequest", "tooLong"];

const OUTCOME_OF: ReadonlyMap<number, WebOutcome> = new Map([
  [200, "ok"],
  [401, "password"],
]);

/** The HTTP status for each error code that means that nothing was run. */
const STATUS_OF: ReadonlyMap<string, number> = new Map([
  ["BAD_REQUEST", 400],
  ["BAD_ARGUMENT", 400],
  ["TOO_LONG", 413],
]);

const USAGE =
  'POST a command as JSON to /, several to /pipeline, a transaction to /multi-exec: ["SET","key","value"]; or ask for /get/key; a WebSocket at / speaks RESP';

const COMMON_HEADERS = { "cache-control": "no-store", "x-content-type-options": "nosniff" };

/** How long a browser may cache a CORS preflight response, in seconds. */
const PREFLIGHT_SECONDS = 600;
const PREFLIGHT = {
  "access-control-allow-methods": "GET, HEAD, POST, PUT",
  "access-control-allow-headers": "*, authorization",
  "access-control-max-age": String(PREFLIGHT_SECONDS),
};

/** Returns the CORS headers that let a page from this origin read the response. */
function sharedWith(origin: string | null): Record<string, string> {
  return origin === null ? {} : { "access-control-allow-origin": origin, vary: "origin" };
}

/** Returns "user:password" from HTTP Basic authentication. */
function basicCredentials(headers: Headers): Uint8Array | undefined {
  const encoded = /^Basic +([A-Za-z0-9+/]+)=*$/i.exec(headers.get("authorization") ?? "")?.[1];
  return encoded === undefined || encoded.length % 4 === 1 ? undefined : fromLatin1(atob(encoded));
}

/** Returns the path and query of a URL. */
function targetOf(url: string): string {
  const { pathname, search } = new URL(url);
  return `${pathname}${search}`;
}

/**
 * Reads the request body. The body of a GET or HEAD has already been dropped at this point, so such
 * a request is refused if it had one.
 */
async function bodyOf(
  request: Request,
  maxBytes: number,
  charge: HttpClient["chargeBody"],
): Promise<Uint8Array> {
  const { method, headers } = request;
  const isSent = headers.has("transfer-encoding") || Number(headers.get("content-length")) > 0;
  if ((method === "GET" || method === "HEAD") && isSent) {
    throw new RingletError("BAD_REQUEST", `${method} has no body: send it with POST or PUT`);
  }
  const body = await readBody(request, maxBytes, charge);
  if (body !== undefined) return body;
  throw new RingletError("TOO_LONG", `the body is longer than ${maxBytes} bytes`);
}
