/** Serves the HTTP endpoints for operators in a process whose node comes and goes. */
import type { Settings } from "../../../base/settings/settings.ts";
import { listenStats } from "../../../doors/admin-http/listen.ts";
import { text } from "../../../doors/admin-http/responses.ts";
import type { HttpHandler } from "../../../doors/admin-http/stats.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import type { Listener } from "../../../transport/stream.ts";
import type { ListenAddress } from "../node-options.ts";
import { statsTls } from "../tls/settings.ts";
import type { TlsOptions } from "../tls/tls.ts";
import { loadClientCodec } from "../wasm/client-codec.ts";
import { listenWithStatsSettings } from "./http-doors.ts";

export interface LastingStatsParts {
  readonly settings: Settings;
  /** The TLS configuration of the client listeners. */
  readonly tls: TlsOptions | undefined;
  /** Returns the response to a request for `path`, or the node that is to answer it. */
  route(path: string, request: Request): Response | { readonly served: ServedNode };
  /** Called before a node answers its first request. */
  prepare?(served: ServedNode): void;
}

/** Rejects with SettingError or ListenError. */
export async function listenAcrossNodes(
  address: ListenAddress,
  { settings, tls, route, prepare }: LastingStatsParts,
): Promise<Listener> {
  const handlers = new WeakMap<ServedNode, Promise<HttpHandler>>();
  const answer: HttpHandler = async (request, client) => {
    const routed = route(new URL(request.url).pathname, request);
    if (!("served" in routed)) return routed;
    const { served } = routed;
    if (!handlers.has(served)) {
      prepare?.(served);
      handlers.set(served, handlerOf(served, listener));
    }
    return (await handlers.get(served)!)(request, client);
  };
  const secured = statsTls(settings, tls);
  const listener = await listenWithStatsSettings(address, answer, settings, secured);
  return listener;
}

/** Like listenAcrossNodes(), for a process that is alive but has no node yet. */
export const listenWhileWaiting = (
  address: ListenAddress,
  parts: Pick<LastingStatsParts, "settings" | "tls">,
  reason: () => string,
): Promise<Listener> =>
  listenAcrossNodes(address, {
    ...parts,
    route: (path) => (path === "/healthz" ? text(200, "ok\n") : text(503, reason())),
  });

/** Returns a node's handler. The listener outlives the node, so the node must not close it. */
function handlerOf(served: ServedNode, { host, port }: Listener): Promise<HttpHandler> {
  return new Promise((resolve, reject) => {
    const listen = async (handler: HttpHandler) => {
      resolve(handler);
      return { host, port, close: async () => {} };
    };
    listenStats(served, listen, loadClientCodec).catch(reject);
  });
}
