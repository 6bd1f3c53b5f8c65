// Lets memcached clients in to a node.

import { RingletError } from "../../base/errors.ts";
import type { Listener } from "../../transport/stream.ts";
import type { Listen, ServedNode } from "../served-node.ts";
import { MemcachedDoor, type MemcachedDoorParts } from "./door.ts";
import { addMemcachedMetrics } from "./metrics.ts";
import { holdPasswordRule } from "./password-rule.ts";

/**
 * Resolves to where they connect. Call it once for a node. Throws SettingError while a password is set, which the memcached protocol cannot
 * ask for (none can be set from then on), and RingletError MEMCACHED_NEEDS_EMBEDDED_STORE for a node with a Redis server behind it.
 */
export async function listenMemcached(
  served: ServedNode,
  listen: Listen,
  codec: MemcachedDoorParts["codec"],
): Promise<Listener> {
  const { node, dispatcher, limits, metrics, keepsInMemcached: isRelayed } = served;
  if (node.backend?.options.kind === "redis") {
    throw new RingletError(
      "MEMCACHED_NEEDS_EMBEDDED_STORE",
      "a node with a Redis backend cannot serve memcached clients: leave out --memcached-listen, or set data_store: embedded",
    );
  }
  holdPasswordRule(node.settings, isRelayed ? "data_store: 1" : "--memcached-listen");
  let port = 0;
  const door = new MemcachedDoor({ node, dispatcher, codec, limits, port: () => port });
  served.addDoor(door);
  addMemcachedMetrics(metrics, door, isRelayed);
  const listener = await listen(
    (stream) => door.accept(served.held(stream)),
    (connection) => served.refused(connection, door),
  );
  port = listener.port;
  if (isRelayed) served.clientPort = port;
  served.addListener(listener);
  return listener;
}
