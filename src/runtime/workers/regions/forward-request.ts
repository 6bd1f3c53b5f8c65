/** Passes an HTTP request or a WebSocket from the Worker to its region. */
import { RingletError } from "../../../base/errors.ts";
import { isAllowedOrigin } from "../../../doors/http-api/origins.ts";
import type { RegionName } from "../../../regions/places.ts";
import { kindOfRequest, READ, WRITE } from "../../../regions/request-kind.ts";
import { type Routed, type RoutingRules, route } from "../../../regions/routing.ts";
import { SYNC_TOKEN_HEADER, tokenText } from "../../../regions/sync-token.ts";
import { webTimers } from "../../web/web-timers.ts";
import { CLIENT_PATH } from "../client-path.ts";
import { type BodyRules, withBody } from "../held-bodies.ts";
import type { NodeStub } from "../object-client.ts";
import { KIND_HEADER, REFUSAL_HEADER, type Refusal } from "./client-protocol.ts";
import type { RegionalConfig } from "./options.ts";

export type Forwarding = RoutingRules & Pick<RegionalConfig, "stub" | "maxBodyBytes" | "node">;

const PRIMARY_PREFIX = /^\/+primary(?:\/|$)/;

export async function forwardRequest(
  config: Forwarding,
  request: Request,
  client: Pick<Routed<Response>, "from" | "token">,
): Promise<Response> {
  const { method, headers, signal } = request;
  const { token } = client;
  const url = new URL(request.url);
  const from = PRIMARY_PREFIX.test(url.pathname) ? "primary" : client.from;
  url.pathname = url.pathname.replace(PRIMARY_PREFIX, "/");
  const refuse = (status: number, error: string) =>
    Response.json({ error }, { status, headers: corsHeaders(config, request) });

  const isSocket = request.headers.get("upgrade")?.toLowerCase() === "websocket";
  if (isSocket && url.pathname !== CLIENT_PATH) {
    return refuse(403, `ERR nothing was run: WebSocket clients connect at ${CLIENT_PATH}`);
  }
  const forward = async (routed: Pick<Routed<Response>, "kind" | "token">, copy: () => Request) => {
    const send = (region: RegionName) => sendTo(config.stub(region), copy(), routed);
    try {
      return await route(config, { ...routed, from, send }, webTimers);
    } catch (error) {
      signal.throwIfAborted();
      const { code, message } = error as RingletError;
      return refuse(503, `${code} ${message}`);
    }
  };
  if (method === "GET" || method === "HEAD") {
    const kind = isSocket ? WRITE : kindOfRequest(url, method, new Uint8Array(0));
    return forward({ kind, token }, () => new Request(url, request));
  }
  const rules: BodyRules = {
    maxBytes: config.maxBodyBytes,
    ask: (...login) => forward({ kind: READ, token: new Map() }, () => new Request(...login)),
    refuse: (status, reason) => refuse(status, `ERR nothing was run: ${reason}`),
  };
  return withBody(request, rules, (body) => {
    const kind = isSocket ? WRITE : kindOfRequest(url, method, body);
    return forward({ kind, token }, () => new Request(url, { method, headers, signal, body }));
  });
}

/** Sends a request to one region. Rejects with RingletError if the region has run nothing. */
async function sendTo(
  stub: NodeStub,
  request: Request,
  { kind, token }: Pick<Routed<Response>, "kind" | "token">,
): Promise<Response> {
  request.headers.set(KIND_HEADER, JSON.stringify(kind));
  request.headers.set(SYNC_TOKEN_HEADER, tokenText(token));
  const response: Response = await stub.fetch(request);
  const refusal = response.headers.get(REFUSAL_HEADER);
  if (refusal === null) return response;
  const { code, message }: Refusal = JSON.parse(decodeURIComponent(refusal));
  throw new RingletError(code, message);
}

/** Returns the headers that let an allowed web page read an error of the Worker. */
function corsHeaders({ node }: Forwarding, { headers }: Request): Record<string, string> {
  const origin = headers.get("origin");
  if (origin === null || !isAllowedOrigin(origin, node.webOrigins ?? "")) return {};
  return { "access-control-allow-origin": origin, vary: "origin" };
}
