// Opens the HTTP listener for operators.

import type { ClientCodec } from "../../codec/client-codec.ts";
import { infoSnapshot } from "../../server/commands/info/index.ts";
import type { Listener } from "../../transport/stream.ts";
import { watchRules } from "../node-health.ts";
import type { ServedNode } from "../served-node.ts";
import { History } from "./console/history.ts";
import { engineInfo } from "./engine-info.ts";
import { operatorsOf } from "./operators.ts";
import type { ConsoleHandler, StatsSource } from "./page.ts";
import { type HttpHandler, statsHandler } from "./stats.ts";
import { TimeoutFactor } from "./timeout-factor.ts";

/** Starts an HTTP server. This is a runtime's listenHttp() bound to an address. */
export type ListenHttp = (handler: HttpHandler) => Promise<Listener>;

/** Timeout for the backend's health check, in ms. Probes typically time out after one second. */
const SERVER_TIMEOUT_MS = 500;

/**
 * Starts listening and resolves to the listener. It responds until the node is closed, including
 * while the node drains. `loadCodec` is called when the console sends its first command.
 */
export async function listenStats(
  served: ServedNode,
  listen: ListenHttp,
  loadCodec: () => ClientCodec,
): Promise<Listener> {
  const { node, dispatcher, metrics, ring } = served;
  const { settings, backend, log, map } = node;
  const history = new History(metrics, node.runtime);
  node.onTick(
    () => history.tick(),
    () => history.msUntilSample,
  );
  let loaded: ConsoleHandler | undefined;
  const source: StatsSource = {
    isDraining: () => served.isDraining,
    info: () => ({
      ...engineInfo({ dispatcher, ring, clientCount: served.clientCount, backend }),
      ...infoSnapshot(dispatcher),
    }),
    growth: dispatcher.ring?.growth,
    links: node.ring?.hub,
    state: dispatcher.state,
    health: watchRules(served),
    operators: operatorsOf(dispatcher),
    checkBackend: () => node.proxy?.askTrouble(SERVER_TIMEOUT_MS),
    timeoutFactor: new TimeoutFactor(settings),
    metrics,
    settings,
    ring,
    backend,
    log,
    map: map.shared,
    gossip: map,
    loadConsole: async () => {
      const { consoleHandler } = await import("./console/console.ts");
      loaded ??= consoleHandler({ served, source, history, loadCodec });
      return loaded;
    },
  };
  const listener = await listen(statsHandler(source));
  served.addListener(listener);
  const { host, port } = listener;
  if (port !== 0) node.ring?.members.serveConsole({ host, port }, settings.get("statsTls"));
  return listener;
}
