/** Serves the requests and calls that a Worker has routed to the object of one region. */
import { RingletError } from "../../../base/errors.ts";
import { SILENT } from "../../../base/logger.ts";
import { refuseLogin } from "../../../doors/http-api/door.ts";
import { explainFull, explainFullIn } from "../../../regions/full-region.ts";
import { loginError } from "../../../regions/login-check.ts";
import type { RegionName } from "../../../regions/places.ts";
import { ReadYourWrites } from "../../../regions/read-your-writes.ts";
import type { RequestKind } from "../../../regions/request-kind.ts";
import {
  readToken,
  SYNC_TOKEN_HEADER,
  type SyncToken,
  tokenText,
} from "../../../regions/sync-token.ts";
import type { Tickets } from "../../../server/tickets/tickets.ts";
import { webRuntime } from "../../web/web-runtime.ts";
import { OBJECT_ADVICE } from "../advice.ts";
import { type CallOutcome, type Method, type ObjectCall, serveCall } from "../object-calls.ts";
import { type Running, ticketsOf } from "../object-node.ts";
import { readObjectOptions } from "../object-options.ts";
import { answer } from "../object-requests.ts";
import { discardBody } from "../stranger-limits.ts";
import {
  REFUSAL_HEADER,
  type Refusal,
  refuseRouting,
  SERVED_BY_HEADER,
  type Served,
} from "./client-protocol.ts";
import type { Region } from "./region.ts";

interface Work<T> {
  readonly kind: RequestKind;
  readonly token: SyncToken;
  readonly isAuthenticated: boolean;
  run(running: Running): Promise<T>;
}

export class RegionServer {
  readonly region: Region;
  readonly #name: RegionName;
  readonly #ownWrites: ReadYourWrites;
  readonly #options: ReturnType<typeof readObjectOptions>;
  #tickets: Promise<Tickets | undefined> | undefined;
  #writes = 0;

  constructor(name: RegionName, region: Region) {
    this.region = region;
    this.#name = name;
    this.#options = readObjectOptions(region.config.node);
    this.#ownWrites = new ReadYourWrites(name, region, webRuntime);
  }

  async fetch(request: Request, kind: RequestKind): Promise<Response> {
    const error = await this.#loginError(request);
    // A WebSocket logs in with a command.
    const isSocket = request.headers.get("upgrade")?.toLowerCase() === "websocket";
    if (error !== undefined && !isSocket) return this.#refuse(request, error);
    const work: Work<Response> = {
      kind,
      token: readToken(request.headers.get(SYNC_TOKEN_HEADER)),
      isAuthenticated: error === undefined,
      run: async (running) => {
        const { statistics } = running.served.dispatcher;
        const refusals = () => statistics.errors("ever").get("OOM");
        const before = refusals();
        const response = await answer(running, request);
        // The body of a blocking command must stream, so that it detects a disconnected client.
        if (kind.blocks && response.ok) return response;
        return refusals() === before ? response : explainFullIn(response, this.#name);
      },
    };
    const served = refuseRouting(request, this.region.config) ?? (await this.#serve(work));
    await discardBody(request, webRuntime);
    if ("code" in served) {
      const headers = { [REFUSAL_HEADER]: encodeURIComponent(JSON.stringify(served)) };
      return new Response(null, { status: 503, headers });
    }
    const { headers, ok, status } = served.result;
    headers.set(SERVED_BY_HEADER, this.#name);
    // A script can write before it fails.
    if (ok || status === 400) {
      // Concurrent writes can share a mark, but at Upstash every write changes the token.
      const serial = kind.writes ? `_${++this.#writes}` : "";
      headers.set(SYNC_TOKEN_HEADER, tokenText(served.token) + serial);
    }
    if (headers.has("access-control-allow-origin")) {
      headers.set("access-control-expose-headers", `${SYNC_TOKEN_HEADER}, ${SERVED_BY_HEADER}`);
    }
    return served.result;
  }

  /** Runs a call of Worker code, which needs no password. */
  call(call: ObjectCall, kind: RequestKind, token: SyncToken) {
    return this.#serve<CallOutcome>({
      kind,
      token,
      isAuthenticated: true,
      run: async ({ client }) => {
        this.region.authenticated();
        const run = (method: Method, args: unknown[]) =>
          Reflect.apply(client[method], client, args);
        const outcome = await serveCall({ run, isMember: async () => true }, call);
        const errors = new Map(outcome.errors);
        for (const [error, fields] of errors) {
          errors.set(error, { ...fields, message: explainFull(fields.message, this.#name) });
        }
        return { ...outcome, errors };
      },
    });
  }

  async #loginError(request: Request): Promise<string | undefined> {
    const { settings, ticketKeys } = this.#options;
    // If the keys are invalid, the start of the node reports that.
    if (ticketKeys !== undefined) {
      this.#tickets ??= ticketsOf(ticketKeys, undefined, SILENT).catch(() => undefined);
    }
    const tickets = await this.#tickets;
    if (tickets === undefined && ticketKeys !== undefined) return undefined;
    const current = this.region.running?.served.node.settings;
    const password = current?.get("password") ?? settings.password ?? "";
    const protectedMode = current?.get("protectedMode") ?? settings.protectedMode ?? true;
    const rules = { password, protectedMode, tickets, advice: OBJECT_ADVICE };
    return loginError(request, rules, webRuntime.now());
  }

  /** Refuses a request without waking the region. A running node counts and logs the refusal. */
  async #refuse(request: Request, error: string): Promise<Response> {
    const { running } = this.region;
    const response = running
      ? await answer(running, request)
      : refuseLogin(request, error, this.#options.settings.webOrigins ?? "", OBJECT_ADVICE);
    await discardBody(request, webRuntime);
    response.headers.set(SERVED_BY_HEADER, this.#name);
    return response;
  }

  async #serve<T>(work: Work<T>): Promise<Served<T> | Refusal> {
    let hasBegun = false;
    try {
      return await this.region.serve(work.kind, async (running) => {
        this.#reportLogins(running);
        const token = await this.#ownWrites.wait(work.token, async () => work.isAuthenticated);
        hasBegun = true;
        const result = await work.run(running);
        if (work.isAuthenticated) this.region.authenticated();
        return { result, token: this.#ownWrites.next(token, work.kind) };
      });
    } catch (error) {
      if (hasBegun || !(error instanceof RingletError)) throw error;
      return { code: error.code, message: error.message };
    }
  }

  /** Only a client that has logged in may cause a region to contact other regions. */
  #reportLogins({ served: { dispatcher, node } }: Running): void {
    dispatcher.access.onLogin ??= () => this.region.authenticated();
    if (dispatcher.access.isOpen && !node.settings.get("protectedMode"))
      this.region.authenticated();
  }
}
