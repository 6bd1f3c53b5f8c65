// Opens the HTTP listener for operators.

import { infoSnapshot } from "../../server/commands/info/index.ts";
import type { Listener } from "../../transport/stream.ts";
import type { ServedNode } from "../served-node.ts";
import { engineInfo } from "./engine-info.ts";
import { type HttpHandler, statsHandler } from "./stats.ts";
import { TimeoutFactor } from "./timeout-factor.ts";

/** Starts an HTTP server. This is a runtime's listenHttp() bound to an address. */
export type ListenHttp = (handler: HttpHandler) => Promise<Listener>;

/** Timeout for the backend's health check, in ms. Probes typically time out after one second. */
const SERVER_TIMEOUT_MS = 500;

/**
 * Starts listening and resolves to the listener. It responds until the node is closed, including
 * while the node drains.
 */
export async function listenStats(served: ServedNode, listen: ListenHttp): Promise<Listener> {
  const { node, dispatcher, metrics, ring } = served;
  const { settings, backend, groups, log, map } = node;
  const listener = await listen(
    statsHandler({
      isDraining: () => served.isDraining,
      info: () => ({
        ...engineInfo({ dispatcher, ring, clientCount: served.clientCount, backend }),
        ...infoSnapshot(dispatcher),
      }),
      links: node.ring?.hub,
      state: dispatcher.state,
      strict: dispatcher.strict?.group,
      strictView: () => dispatcher.strict?.describe(dispatcher),
      askServer: async () => node.proxy?.askTrouble(SERVER_TIMEOUT_MS),
      timeoutFactor: new TimeoutFactor(settings),
      metrics,
      settings,
      ring,
      groups,
      backend,
      log,
      map: map.shared,
      gossip: map,
    }),
  );
  served.addListener(listener);
  return listener;
}
