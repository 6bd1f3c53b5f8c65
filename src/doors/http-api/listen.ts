// Opens a node's listener for HTTP and WebSocket clients.

import type { ClientCodec } from "../../codec/client-codec.ts";
import { EMBEDDED_ADDRESS } from "../../transport/embedded-address.ts";
import type { Listener } from "../../transport/stream.ts";
import type { EmbeddedWeb, ServedNode } from "../served-node.ts";
import { WebDoor } from "./door.ts";
import type { IdleClients } from "./idle-clients.ts";
import { addWebMetrics } from "./metrics.ts";

/** Starts a server for the HTTP requests and WebSockets of clients. */
export type ListenWeb = (door: WebDoor) => Promise<Listener>;

/**
 * Starts listening and resolves to the listener. Call it at most once per node. Throws RingletError
 * MEMCACHED_BEHIND if the node has a memcached backend. Without `idle`, each request gets a new
 * client. A Durable Object needs that, because an idle client would keep it from hibernating.
 */
export async function listenWeb(
  served: ServedNode,
  listen: ListenWeb,
  codec: ClientCodec,
  idle?: IdleClients,
): Promise<Listener> {
  served.requireRedis();
  const door = webDoor(served, codec, false, idle);
  addWebMetrics(served.metrics, door);
  const listener = await listen(door);
  served.addListener(listener);
  return listener;
}

/** Serves the HTTP API to the embedding application, without a listener. */
export function embeddedWeb(served: ServedNode, codec: ClientCodec): EmbeddedWeb {
  const door = webDoor(served, codec, true);
  return (request) => door.answer(request, { isLocal: true, remoteAddress: EMBEDDED_ADDRESS });
}

/** Creates a door without a listener. `isTrusted` skips authentication. */
export function webDoor(
  served: ServedNode,
  codec: ClientCodec,
  isTrusted: boolean,
  idle?: IdleClients,
): WebDoor {
  const { node, dispatcher, requestLimits: limits } = served;
  const { settings, log, runtime } = node;
  return new WebDoor({
    settings,
    log,
    runtime,
    codec,
    limits,
    maxBodyBytes: isTrusted ? Infinity : settings.get("webMessageBytes"),
    memory: isTrusted ? undefined : served.memory,
    idle,
    accept: (stream) => served.accept(stream, isTrusted),
    isDueToClose: (ageMs) => served.watch?.cutOff.isDue(runtime.monotonic() - ageMs) === true,
    isOpen: () => dispatcher.access.isOpen,
    hasUsers: () => dispatcher.access.users?.isDefined === true,
  });
}
