// Opens a node's gossip JSON listener.

import type { Crc32Face } from "../../codec/crc32.ts";
import type { Listener } from "../../transport/stream.ts";
import type { Listen, ServedNode } from "../served-node.ts";
import { GossipJsonDoor } from "./door.ts";
import { addGossipJsonMetrics } from "./metrics.ts";

/** Starts listening and resolves to the listener. Call it at most once per node. */
export async function listenGossipJson(
  served: ServedNode,
  listen: Listen,
  codec: Crc32Face,
): Promise<Listener> {
  const door = new GossipJsonDoor(served.node, codec);
  served.addDoor(door);
  addGossipJsonMetrics(served.metrics, door);
  const listener = await listen(
    (stream) => door.accept(stream),
    ({ remoteAddress, reason, stream }) => {
      door.refuse(remoteAddress, reason);
      stream?.destroy();
    },
  );
  served.addListener(listener);
  return listener;
}
