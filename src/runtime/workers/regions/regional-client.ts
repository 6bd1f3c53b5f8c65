/** Implements the clients of Store.nearest() and Store.primary(), which run in a Worker. */
import { RingletError } from "../../../base/errors.ts";
import type { RegionName } from "../../../regions/places.ts";
import {
  BLOCKING_WRITE,
  kindOfCommands,
  READ,
  type RequestKind,
  WRITE,
} from "../../../regions/request-kind.ts";
import { type Routed, route } from "../../../regions/routing.ts";
import {
  mergeTokens,
  readToken,
  SYNC_TOKEN_HEADER,
  type SyncToken,
  tokenText,
} from "../../../regions/sync-token.ts";
import { webRuntime } from "../../web/web-runtime.ts";
import type { NodeObject } from "../object-api.ts";
import type { CallOutcome, Method, ObjectCall } from "../object-calls.ts";
import { callThrough, clientOver, notCloned } from "../object-client.ts";
import type { RoutedCalls } from "./client-protocol.ts";
import { forwardRequest } from "./forward-request.ts";
import type { RegionalConfig } from "./options.ts";

/** The methods of a Durable Object, for a store in several regions. It reads its own writes. */
export interface RegionalClient extends NodeObject {
  /**
   * Identifies the writes of this client. Assign it to a later client, for example through a
   * cookie, and that client reads these writes too. An invalid token is ignored.
   */
  syncToken: string;
}

type From = Routed<unknown>["from"];

export function regionalClient(config: RegionalConfig, from: From): RegionalClient {
  const session = new Session(config, from);
  return {
    ...clientOver(
      (method, args) => session.call(method, args),
      (request) => session.fetch(request),
    ),
    get syncToken() {
      return tokenText(session.token);
    },
    set syncToken(text) {
      session.token = readToken(text);
    },
  };
}

class Session {
  token: SyncToken = new Map();
  readonly #config: RegionalConfig;
  readonly #position: From;
  /** The number of running transactions whose commands come from a function. */
  #transactions = 0;

  constructor(config: RegionalConfig, position: From) {
    this.#config = config;
    this.#position = position;
  }

  async fetch(request: Request): Promise<Response> {
    const before = this.token;
    const token = mergeTokens(readToken(request.headers.get(SYNC_TOKEN_HEADER)), before);
    const response = await forwardRequest(this.#config, request, { from: this.#from, token });
    const next = response.headers.get(SYNC_TOKEN_HEADER);
    if (next !== null) this.#advance(before, readToken(next));
    return response;
  }

  async call(method: Method, args: unknown[]): Promise<unknown> {
    const hasCallback = method === "transaction" && typeof args[0] === "function";
    const kind = hasCallback ? BLOCKING_WRITE : kindOfCall(method, args[0]);
    if (hasCallback) this.#transactions++;
    try {
      return await callThrough((call) => this.#route(call, kind), { method, args });
    } finally {
      if (hasCallback) this.#transactions--;
    }
  }

  /** The function of a transaction must read its watched keys in the region that watches them. */
  get #from(): From {
    return this.#transactions > 0 && this.#config.writes === "primary" ? "primary" : this.#position;
  }

  async #route(call: ObjectCall, kind: RequestKind): Promise<CallOutcome> {
    const { token } = this;
    const send = async (region: RegionName) => {
      const stub = this.#config.stub(region) as unknown as RoutedCalls;
      const answer = await stub.ringletRouted(call, kind, token).catch((cause: Error) => {
        throw notCloned(cause) ?? cause;
      });
      if ("code" in answer) throw new RingletError(answer.code, answer.message);
      return answer;
    };
    const served = await route(this.#config, { kind, token, from: this.#from, send }, webRuntime);
    this.#advance(token, served.token);
    return served.result;
  }

  /** Adopts the token of a response, without losing the writes of concurrent requests. */
  #advance(sent: SyncToken, received: SyncToken): void {
    this.token = this.token === sent ? received : mergeTokens(this.token, received);
  }
}

function kindOfCall(method: Method, first: unknown): RequestKind {
  if (method === "get") return READ;
  if (method === "set" || method === "del") return WRITE;
  const commands = method === "execute" ? [first] : first;
  // The region reports commands that are not arrays.
  const isValid = Array.isArray(commands) && commands.every(Array.isArray);
  return isValid ? kindOfCommands(commands) : WRITE;
}
