/**
 * The web door (listener) serves Redis commands to applications that cannot use TCP: as JSON over
 * HTTP, and as RESP over a WebSocket. Requests and WebSockets use clients of the RESP door,
 * so the same rules, limits and password apply.
 */

import type { Advice } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { hostOf } from "../../link/failure.ts";
import { RepeatedLog } from "../../link/repeated-log.ts";
import { CLOSINGS, type ClosingReason } from "../../transport/closing.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { HttpClient, HttpRefusal } from "../admin-http/stats.ts";
import { readBody } from "./body.ts";
import { failure, pageAt, reply, takesJson, type WebAnswer, type WebPage } from "./commands.ts";
import { DisconnectProbe } from "./disconnect-probe.ts";
import { errorJson, formatOf } from "./formats.ts";
import type { IdleClients } from "./idle-clients.ts";
import { hasTooManyValues, type JsonCommand, MAX_JSON_VALUES } from "./json-command.ts";
import { foreignOrigin, isAllowedOrigin, refusePage } from "./origins.ts";
import { readTarget, type Target } from "./path-command.ts";
import type { PlainRequest, PlainResponse, RequestHead } from "./plain-http.ts";
import { RequestClients, type RequestClientsParts } from "./request-clients.ts";
import { NO_MEMORY, parsedBytes, type RequestAccount, RequestMemory } from "./request-memory.ts";
import { fetchResponse, preflightResponse, responseOf } from "./responses.ts";

export interface WebDoorParts extends RequestClientsParts {
  readonly runtime: Pick<Runtime, "after" | "every" | "nextTurn" | "buffers">;
  readonly settings: Settings;
  /** The size limit of a request body, which also applies if its length is not declared. */
  readonly maxBodyBytes: number;
  readonly log: Logger;
  /** Returns true if clients need neither a password nor a ticket. */
  readonly isOpen: () => boolean;
  /** Returns true if ACL users are defined. */
  readonly hasUsers: () => boolean;
  /** Counts the commands of the requests in progress. */
  readonly memory?: RequestAccount | undefined;
  /** Without it, each request gets a new client. */
  readonly idle?: IdleClients | undefined;
  /** Returns true if a refused client's HTTP connection of this age should be closed. */
  readonly isDueToClose?: (ageMs: number) => boolean;
}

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
  readonly #clients: RequestClients;
  socketsAccepted = 0;
  socketsRefused = 0;

  constructor(parts: WebDoorParts) {
    this.#parts = parts;
    this.#clients = new RequestClients(parts);
    this.#said = new RepeatedLog(parts.log);
    for (const { code } of Object.values(CLOSINGS)) this.socketsClosed.set(code, 0);
  }

  /** Like respond(), for the Fetch API. */
  async answer(request: Request, client: HttpClient, page?: WebPage): Promise<Response> {
    const { url, method, headers, signal } = request;
    const takeBody = () => readBody(request, this.#parts.maxBodyBytes, client.chargeBody);
    const response = await this.respond({ url, method, headers, signal, takeBody }, client, page);
    return fetchResponse(response, client.socket !== undefined);
  }

  /** Handles a request. `page` replaces the endpoint that the path selects. Never rejects. */
  async respond(request: PlainRequest, client: HttpClient, page?: WebPage): Promise<PlainResponse> {
    const { settings, isOpen } = this.#parts;
    const { method, headers } = request;
    const origin = headers.get("origin");
    const rule = { allowed: settings.get("webOrigins"), isOpen: isOpen() };
    const foreign = refusePage(request, rule, settings.advice);
    if (foreign !== undefined) return this.#refuse({ status: 403, reason: foreign }, origin);
    if (method === "OPTIONS") {
      this.requests.ok++;
      return preflightResponse(origin);
    }
    const target = readTarget(client.target ?? targetOf(request.url));
    const endpoint = page ?? pageAt(target);
    const { methods } = endpoint;
    if (!methods.includes(method)) {
      const reason = `${target.path} accepts ${methods.join(", ")}, not ${method}: ${USAGE}`;
      const refusal = this.#refuse({ status: 405, reason }, origin);
      refusal.headers.allow = methods.join(", ");
      return refusal;
    }
    const encoding = headers.get("content-encoding") ?? "identity";
    if (encoding.toLowerCase() !== "identity") {
      const reason = `compressed bodies (${encoding}) are not accepted: send the body as it is`;
      return this.#refuse({ status: 415, reason }, origin);
    }
    const memory = new RequestMemory(this.#parts.memory);
    try {
      const call = { request, client, target, endpoint, memory };
      const commands = await this.#readCommands(call);
      if ("status" in commands) return this.#respondWith(commands, origin);
      if (!memory.isAdmitted) return this.#refuse(NO_MEMORY, origin);
      const answer = await this.#run(call, commands);
      const response = this.#respondWith(answer, origin);
      // A load balancer chooses another member only for a new connection.
      if (answer.isRefused && this.#parts.isDueToClose?.(client.connectionAgeMs ?? 0))
        response.headers.connection = "close";
      return response;
    } catch (error) {
      const reason = error instanceof RingletError ? error.message : "the request failed";
      const status = error instanceof RingletError ? STATUS_OF.get(error.code) : undefined;
      if (status !== undefined) return this.#refuse({ status, reason }, origin);
      return this.#respond("error", { status: 503, body: errorJson(`ERR ${reason}`) }, origin);
    } finally {
      memory.set(0);
    }
  }

  /**
   * Builds the response for a request that was refused before anything ran, including a request
   * that could not be passed to answer().
   */
  refuse(refusal: HttpRefusal, origin: string | null): Response {
    return fetchResponse(this.#refuse(refusal, origin));
  }

  #refuse({ status, reason }: HttpRefusal, origin: string | null): PlainResponse {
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
  acceptSocket(stream: ByteStream & { onHeldBytes?: (() => void) | undefined }): void {
    this.socketsAccepted++;
    const accepted = this.#parts.accept(stream);
    stream.onHeldBytes = () => accepted?.countHeldInput?.();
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

  /** Reads and parses the body, and counts the commands. Resolves to a refusal of the client too. */
  async #readCommands(call: Call): Promise<readonly JsonCommand[] | WebAnswer> {
    const { request, target, endpoint, memory } = call;
    requireNoDroppedBody(request);
    const body = await request.takeBody();
    if (body === undefined) {
      throw new RingletError(
        "TOO_LONG",
        `the body is longer than ${this.#parts.maxBodyBytes} bytes`,
      );
    }
    if (takesJson(target) && hasTooManyValues(body)) {
      memory.set(body.length);
      const login = await this.#checkFullAccess(call);
      if (login.status !== 200) return login;
    }
    const commands = endpoint.read(target, body);
    memory.set(parsedBytes(commands, body.length));
    return commands;
  }

  /**
   * Checks the credentials of a request before its many values are parsed. Resolves to status 200 or
   * to the refusal of the client. Rejects with RingletError TOO_LONG for a restricted ticket.
   */
  #checkFullAccess({ request, client: { remoteAddress }, target }: Call): Promise<WebAnswer> {
    const requester = {
      remoteAddress,
      secret: this.#secretOf(request, target),
      signal: request.signal,
    };
    return this.#clients.run(requester, async (client) => {
      const pong = await reply(client.connection, ["PING"]);
      if (pong.type === "error") return failure(pong.text);
      if (client.accepted?.session.isRestricted === false) return { status: 200, body: "" };
      throw new RingletError(
        "TOO_LONG",
        `the body has more than ${MAX_JSON_VALUES} JSON values, which needs the password or a ticket for all keys. Split the request`,
      );
    });
  }

  #run({ request, client, target, endpoint, memory }: Call, commands: readonly JsonCommand[]) {
    const { codec, settings, runtime, idle } = this.#parts;
    const { method, headers, signal } = request;
    const mostBytes = settings.get("outputLimitBytes") || Infinity;
    const format = formatOf(target, headers, codec, mostBytes, settings.advice);
    const { protocol = 2 } = format;
    const { remoteAddress, openPipe, socket } = client;
    const probe = openPipe && new DisconnectProbe({ openPipe, runtime, format, signal });
    const secret = this.#secretOf(request, target);
    const lease = endpoint.isStateless
      ? idle?.lease(client, secret, protocol, commands)
      : undefined;
    // Only a blocking command probes, and a client that outlives its request runs none.
    const probePeer = lease === undefined ? probe?.isConnected : undefined;
    const requester = { remoteAddress, probePeer, secret, signal, socket, lease };
    const commandBytes = memory.bytes;
    const answered = this.#clients.run(requester, ({ connection, isReused }) =>
      endpoint.run(connection, commands, format, {
        runtime,
        method,
        hasProtocol: isReused || protocol === 2,
        requireSendable: () => this.#clients.requireSendable(commands),
        admitsWait() {
          memory.set(commandBytes + connection.writtenBytes);
          return memory.isAdmitted;
        },
      }),
    );
    return probe?.respond(answered) ?? answered;
  }

  #secretOf(request: RequestHead, target: Target): string | Uint8Array | undefined {
    // Without users, Basic credentials can only be meant for a reverse proxy.
    return (
      secretOf(request, target) ?? (this.#parts.hasUsers() ? basicCredentials(request) : undefined)
    );
  }

  #isAllowed(origin: string | null): boolean {
    return isAllowedOrigin(origin, this.#parts.settings.get("webOrigins"));
  }

  #respondWith(answer: WebAnswer, origin: string | null): PlainResponse {
    return this.#respond(OUTCOME_OF.get(answer.status) ?? "error", answer, origin);
  }

  #respond(outcome: WebOutcome, answer: WebAnswer, origin: string | null): PlainResponse {
    this.requests[outcome]++;
    return responseOf(answer, origin);
  }
}

/** A request whose head has been accepted. */
interface Call {
  readonly request: PlainRequest;
  readonly client: HttpClient;
  readonly target: Target;
  readonly endpoint: WebPage;
  readonly memory: RequestMemory;
}

/** Returns the password or ticket in a request's Authorization header or query. */
export function secretOf(request: RequestHead, target?: Target): string | Uint8Array | undefined {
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
    const body = errorJson(`ERR nothing was run: ${foreign}`);
    return fetchResponse(responseOf({ status: 403, body }, null));
  }
  const isPreflight = request.method === "OPTIONS";
  return fetchResponse(
    isPreflight ? preflightResponse(origin) : responseOf(failure(error), origin),
  );
}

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

/** Returns "user:password" from HTTP Basic authentication. */
function basicCredentials({ headers }: RequestHead): Uint8Array | undefined {
  const encoded = /^Basic +([A-Za-z0-9+/]+)=*$/i.exec(headers.get("authorization") ?? "")?.[1];
  return encoded === undefined || encoded.length % 4 === 1 ? undefined : fromLatin1(atob(encoded));
}

/** Returns the path and query of a URL. */
function targetOf(url: string): string {
  const { pathname, search } = new URL(url);
  return `${pathname}${search}`;
}

/** Refuses a GET or HEAD request with a body, which the Fetch API drops. */
function requireNoDroppedBody({ method, headers }: RequestHead): void {
  if (method !== "GET" && method !== "HEAD") return;
  if (headers.get("transfer-encoding") !== null || Number(headers.get("content-length")) > 0) {
    throw new RingletError("BAD_REQUEST", `${method} has no body: send it with POST or PUT`);
  }
}
