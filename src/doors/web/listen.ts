// Lets clients in to a node over HTTP and WebSockets.

import type { ClientCodec } from "../../codec/client-codec.ts";
import type { Listener } from "../../transport/stream.ts";
import type { ServedNode } from "../served-node.ts";
import { WebDoor } from "./door.ts";
import { addWebMetrics } from "./metrics.ts";

/** Opens a place for HTTP requests and WebSockets of clients. */
export type ListenWeb = (door: WebDoor) => Promise<Listener>;

/** Resolves to where they connect. Call it once for a node. Throws RingletError MEMCACHED_BEHIND for a node with a memcached server behind it. */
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
