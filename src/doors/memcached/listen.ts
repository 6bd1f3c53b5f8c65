// Opens a node's memcached listener.

import { RingletError } from "../../base/errors.ts";
import type { Listener } from "../../transport/stream.ts";
import type { Listen, ServedNode } from "../served-node.ts";
import { MemcachedDoor, type MemcachedDoorParts } from "./door.ts";
import { addMemcachedCommandMetrics, addMemcachedMetrics } from "./metrics.ts";
import { enforcePasswordRule } from "./password-rule.ts";

/**
 * Starts listening and resolves to the listener. Call it at most once per node.
 *
 * Throws SettingError if a password is set, because the memcached protocol has no authentication.
 * No password can be set afterwards. Throws RingletError MEMCACHED_NEEDS_EMBEDDED_STORE if the node
 * has a Redis backend.
 */
export async function listenMemcached(
  served: ServedNode,
  listen: Listen,
  codec: MemcachedDoorParts["codec"],
): Promise<Listener> {
  const { node, dispatcher, limits, memory, metrics, hasMemcachedBackend: isRelayed } = served;
  if (node.backend?.options.kind === "redis") {
    throw new RingletError(
      "MEMCACHED_NEEDS_EMBEDDED_STORE",
      "a node with a Redis backend cannot serve memcached clients: leave out --memcached-listen, or set data_store: embedded",
    );
  }
  enforcePasswordRule(dispatcher, isRelayed ? "data_store: 1" : "--memcached-listen");
  let port = 0;
  const door = new MemcachedDoor({ node, dispatcher, codec, limits, memory, port: () => port });
  served.addDoor(door);
  dispatcher.access.onUsers.push(() => door.disconnectAll());
  addMemcachedMetrics(metrics, door);
  if (!isRelayed) addMemcachedCommandMetrics(metrics, door);
  const listener = await listen(
    (stream) => {
      const origin = served.watched(stream);
      door.accept(served.held(origin ?? stream), origin);
    },
    (connection) => served.refused(connection, door),
  );
  port = listener.port;
  if (isRelayed) served.clientPort = port;
  served.addListener(listener);
  return listener;
}
