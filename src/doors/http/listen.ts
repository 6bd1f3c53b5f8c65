// Serves the HTTP door for operators.

import { infoSnapshot } from "../../server/commands/info/index.ts";
import type { Listener } from "../../transport/stream.ts";
import type { ServedNode } from "../served-node.ts";
import { engineInfo } from "./engine-info.ts";
import { type HttpHandler, statsHandler } from "./stats.ts";
import { TimeoutFactor } from "./timeout-factor.ts";

/** Opens a place for HTTP: listenHttp() of a runtime with its address. */
export type ListenHttp = (handler: HttpHandler) => Promise<Listener>;

/** How long a page waits for the server behind the node to say how it is, in ms: those who probe wait a second. */
const SERVER_TIMEOUT_MS = 500;

/** Resolves to where it is. It answers until the node is closed, also while it drains. */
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
      askServer: async () => node.behind?.askTrouble(SERVER_TIMEOUT_MS),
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
