/** Passes an HTTP request or a WebSocket from the Worker to its region. */
import { RingletError } from "../../../base/errors.ts";
import { readBody } from "../../../doors/web/body.ts";
import { isAllowedOrigin } from "../../../doors/web/origins.ts";
import type { RegionName } from "../../../regions/places.ts";
import { kindOfRequest, WRITE } from "../../../regions/request-kind.ts";
import { type Routed, route } from "../../../regions/routing.ts";
import { SYNC_TOKEN_HEADER, tokenText } from "../../../regions/sync-token.ts";
import { webRuntime } from "../../web/web-runtime.ts";
import { CLIENT_PATH } from "../client-path.ts";
import { KIND_HEADER, REFUSAL_HEADER, type Refusal } from "./client-protocol.ts";
import type { RegionalConfig } from "./options.ts";

const PRIMARY_PREFIX = /^\/+primary(?:\/|$)/;

export async function forwardRequest(
  config: RegionalConfig,
  request: Request,
  client: Pick<Routed<Response>, "from" | "token">,
): Promise<Response> {
  const { method } = request;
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
  const hasBody = method !== "GET" && method !== "HEAD";
  const body = hasBody ? await readBody(request, config.maxBodyBytes) : new Uint8Array(0);
  if (body === undefined) {
    const reason = `the body is longer than ${config.maxBodyBytes} bytes (webMessageBytes)`;
    return refuse(413, `ERR nothing was run: ${reason}`);
  }
  const kind = isSocket ? WRITE : kindOfRequest(url, method, body);
  const send = async (region: RegionName): Promise<Response> => {
    const { headers, signal } = request;
    const copy = new Request(url, hasBody ? { method, headers, signal, body } : request);
    copy.headers.set(KIND_HEADER, JSON.stringify(kind));
    copy.headers.set(SYNC_TOKEN_HEADER, tokenText(token));
    const response: Response = await config.stub(region).fetch(copy);
    const refusal = response.headers.get(REFUSAL_HEADER);
    if (refusal === null) return response;
    const { code, message }: Refusal = JSON.parse(decodeURIComponent(refusal));
    throw new RingletError(code, message);
  };
  try {
    return await route(config, { kind, token, from, send }, webRuntime);
  } catch (error) {
    request.signal.throwIfAborted();
    const { code, message } = error as RingletError;
    return refuse(503, `${code} ${message}`);
  }
}

/** Returns the headers that let an allowed web page read an error of the Worker. */
function corsHeaders({ node }: RegionalConfig, { headers }: Request): Record<string, string> {
  const origin = headers.get("origin");
  if (origin === null || !isAllowedOrigin(origin, node.webOrigins ?? "")) return {};
  return { "access-control-allow-origin": origin, vary: "origin" };
}
