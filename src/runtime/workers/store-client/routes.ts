/** Sends HTTP requests to each kind of target of storeClient(). */
import { SettingError } from "../../../base/settings/setting-error.ts";
import { withToken } from "../../../regions/client-token.ts";
import type { Position } from "../../../regions/places.ts";
import type { SyncToken } from "../../../regions/sync-token.ts";
import { httpUrl, readUrl } from "../../web/node-url.ts";
import type { NodeStub } from "../object-client.ts";
import { ROUTING_HEADER, routingText } from "../regions/client-protocol.ts";
import { type Forwarding, forwardRequest } from "../regions/forward-request.ts";
import type { RegionNamespace } from "../regions/options.ts";
import { readRouting } from "../regions/routing-options.ts";
import { SHARD_HEADER } from "../shards/record.ts";
import type { StoreClientOptions, StoreTarget } from "./options.ts";

export interface StoreRoute {
  /** The password in the target's URL. */
  readonly password?: string | undefined;
  fetch(request: Request, token: SyncToken): Promise<Response>;
}

const OF_NAMESPACES = ["name", "regions", "primary", "writes"] as const;

/** The largest body that is routed to regions. The store also applies its webMessageBytes. */
const MAX_BODY_BYTES = 32 * 1024 ** 2;

/** Throws RingletError BAD_SETTING or BAD_URL. */
export function routeTo(target: StoreTarget, options: StoreClientOptions): StoreRoute {
  const refuse = (names: readonly (keyof StoreClientOptions)[], kind: string) => {
    const given = names.find((name) => options[name] !== undefined);
    if (given !== undefined) throw new SettingError(given, `it has no effect on ${kind}: omit it`);
  };
  if (typeof target === "string" || target instanceof URL) {
    refuse([...OF_NAMESPACES, "cf"], "a URL");
    return urlRoute(String(target));
  }
  // Every property of a stub is a function, so only the missing fetch() identifies a namespace.
  if (typeof (target as NodeStub | undefined)?.fetch === "function") {
    refuse(OF_NAMESPACES, "a service binding or a stub");
    return stubRoute(() => target as NodeStub, options.cf);
  }
  const namespace = target as RegionNamespace | undefined;
  if (typeof namespace?.getByName !== "function") {
    throw new SettingError(
      "target",
      "expected a URL, or a Durable Object binding or service binding that wrangler.jsonc declares, such as env.STORE",
    );
  }
  if ((options.regions ?? options.primary ?? options.writes) === undefined) {
    return stubRoute(() => namespace.getByName(options.name ?? "main"));
  }
  refuse(["name"], "regions");
  return regionsRoute(namespace, options);
}

function urlRoute(given: string): StoreRoute {
  const { withoutPassword, password } = readUrl(given);
  return {
    password,
    async fetch(request, token) {
      const { pathname, search } = new URL(request.url);
      const init = await initOf(request, withToken(request.headers, token));
      return fetch(httpUrl(withoutPassword, pathname + search), init);
    },
  };
}

function stubRoute(stub: () => NodeStub, cf: Position = {}): StoreRoute {
  return {
    fetch: (request, token) => send(stub(), request, withToken(request.headers, token), cf),
  };
}

function regionsRoute(namespace: RegionNamespace, options: StoreClientOptions): StoreRoute {
  const routing = readRouting(options);
  const fetchIn = async (stub: NodeStub, request: Request) => {
    const headers = new Headers(request.headers);
    headers.set(ROUTING_HEADER, routingText(routing));
    // The objects of other classes refuse this layout. They would not replicate to each other.
    headers.set(SHARD_HEADER, "regions");
    const response = await send(stub, request, headers);
    if (!response.headers.has(SHARD_HEADER)) return response;
    await response.body?.cancel();
    throw new SettingError("regions", "nothing was run: the class is not from regionalObject()");
  };
  const forwarding: Forwarding = {
    ...routing,
    maxBodyBytes: MAX_BODY_BYTES,
    node: {},
    stub: (region) => ({
      fetch: (request) => fetchIn(namespace.getByName(region, { locationHint: region }), request),
    }),
  };
  return {
    fetch: (request, token) => forwardRequest(forwarding, request, { from: options.cf, token }),
  };
}

/** The bindings of a development server on Node.js do not accept the Request class of Node.js. */
async function send(stub: NodeStub, request: Request, headers: Headers, cf?: Position) {
  const init = { ...(await initOf(request, headers)), ...(cf && { cf }) };
  return (stub as { fetch: typeof fetch }).fetch(request.url, init);
}

async function initOf(request: Request, headers: Headers): Promise<RequestInit> {
  const { method, signal } = request;
  // Node.js fails a request with a streamed body if the response has status 401.
  const isWorker = "WebSocketPair" in globalThis;
  const body = isWorker || request.body === null ? request.body : await request.arrayBuffer();
  return { method, headers: [...headers], body, signal, redirect: "manual" };
}
