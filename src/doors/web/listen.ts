// Opens a node's listener for HTTP and WebSocket clients.

import type { ClientCodec } from "../../codec/client-codec.ts";
import type { Listener } from "../../transport/stream.ts";
import type { ServedNode } from "../served-node.ts";
import { WebDoor } from "./door.ts";
import { addWebMetrics } from "./metrics.ts";

/** Starts a server for the HTTP requests and WebSockets of clients. */
export type ListenWeb = (door: WebDoor) => Promise<Listener>;

/**
 * Starts listening and resolves to the listener. Call it at most once per node. Throws RingletError
 * MEMCACHED_BEHIND if the node has a memcached backend.
 */
export async function listenWeb(
  served: ServedNode,
  listen: ListenWeb,
  codec: ClientCodec,
): Promise<Listener> {
  served.requireRedis();
  const { node, dispatcher, metrics, requestLimits: limits } = served;
  const { settings, log, runtime } = node;
  const door = new WebDoor({
    settings,
    log,
    runtime,
    codec,
    limits,
    accept: (stream) => served.accept(stream),
    isOpen: () => dispatcher.access.isOpen,
  });
  addWebMetrics(metrics, door);
  const listener = await listen(door);
  served.addListener(listener);
  return listener;
}
