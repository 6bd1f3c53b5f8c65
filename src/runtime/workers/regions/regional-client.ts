/** Implements the clients of Store.nearest() and Store.primary(), which run in a Worker. */
import { hasCode, RingletError } from "../../../base/errors.ts";
import type { AnyFormat } from "../../../client/reply-format.ts";
import { CallOrder } from "../../../regions/call-order.ts";
import { ClientToken } from "../../../regions/client-token.ts";
import type { RegionName } from "../../../regions/places.ts";
import {
  BLOCKING_WRITE,
  kindOfCommands,
  READ,
  type RequestKind,
  WRITE,
} from "../../../regions/request-kind.ts";
import { type Routed, route } from "../../../regions/routing.ts";
import { webRuntime } from "../../web/web-runtime.ts";
import type { NodeObject } from "../object-api.ts";
import type { CallOutcome, Method, ObjectCall } from "../object-calls.ts";
import { callThrough, clientOver, formatAmong, notCloned } from "../object-client.ts";
import { SharedStubs } from "../shared-stubs.ts";
import type { RoutedCalls } from "./client-protocol.ts";
import { forwardRequest } from "./forward-request.ts";
import type { RegionalConfig } from "./options.ts";

/** The methods of a Durable Object, for a store in several regions. It reads its own writes. */
export interface RegionalClient<F extends AnyFormat = "bytes"> extends NodeObject<F> {
  /**
   * Identifies the writes of this client. Assign it to a later client, for example through a
   * cookie, and that client reads these writes too. An invalid token is ignored.
   */
  syncToken: string;
}

type From = Routed<unknown>["from"];

export function regionalClient(
  config: RegionalConfig,
  from: From,
  options?: object,
): RegionalClient {
  const session = new Session(config, from);
  return {
    ...clientOver(
      (method, args) => session.call(method, args),
      (request) => session.fetch(request),
      formatAmong(options),
    ),
    get syncToken() {
      return session.token.text;
    },
    set syncToken(text) {
      session.token.text = text;
    },
  };
}

class Session {
  readonly token = new ClientToken();
  readonly #order = new CallOrder(webRuntime);
  readonly #stubs: SharedStubs<RegionName>;
  readonly #config: RegionalConfig;
  readonly #position: From;
  /** The number of running transactions whose commands come from a function. */
  #transactions = 0;

  constructor(config: RegionalConfig, position: From) {
    this.#config = config;
    this.#position = position;
    this.#stubs = new SharedStubs(config.stub);
  }

  fetch(request: Request): Promise<Response> {
    return this.token.fetch(request.headers, (token) =>
      forwardRequest(this.#config, request, { from: this.#from, token }),
    );
  }

  async call(method: Method, args: unknown[]): Promise<unknown> {
    const hasCallback = method === "transaction" && typeof args[0] === "function";
    const kind = hasCallback ? BLOCKING_WRITE : kindOfCall(method, args[0]);
    if (hasCallback) this.#transactions++;
    try {
      return await callThrough((call) => this.#sendInOrder(call, kind), { method, args });
    } finally {
      if (hasCallback) this.#transactions--;
    }
  }

  /** The function of a transaction must read its watched keys in the region that watches them. */
  get #from(): From {
    return this.#transactions > 0 && this.#config.writes === "primary" ? "primary" : this.#position;
  }

  async #sendInOrder(call: ObjectCall, kind: RequestKind): Promise<CallOutcome> {
    const from = this.#from;
    const send = () => this.#route(call, kind, from);
    // In these cases reads and writes share a stub, which preserves their order.
    if (this.#position === "primary" || this.#config.writes === "nearest") return send();
    if (kind.writes) return this.#order.write(kind.blocks, send);
    if (from === "primary") return send();
    const read = withCopiedArguments(call);
    return this.#order.read(async (atPrimary) => {
      try {
        if (atPrimary) return await this.#route(read, kind, "primary");
      } catch (error) {
        if (!hasCode(error, "REGION_UNREACHABLE")) throw error;
      }
      return this.#route(read, kind, from);
    });
  }

  async #route(call: ObjectCall, kind: RequestKind, from: From): Promise<CallOutcome> {
    const [token, receive] = this.token.begin();
    const send = async (region: RegionName) => {
      const answer = await this.#stubs
        .use(region, (stub) => (stub as unknown as RoutedCalls).ringletRouted(call, kind, token))
        .catch((cause: Error) => {
          throw notCloned(cause) ?? cause;
        });
      if ("code" in answer) throw new RingletError(answer.code, answer.message);
      return answer;
    };
    const served = await route(this.#config, { kind, token, from, send }, webRuntime);
    receive(served.token);
    return served.result;
  }
}

/** The application may change its arguments as soon as it has made the call. */
function withCopiedArguments(call: ObjectCall): ObjectCall {
  try {
    return { ...call, args: structuredClone(call.args) };
  } catch {
    // RPC can send more kinds of values, and reports those that it cannot send.
    return call;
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
