// Serves Redis clients in proxy mode. Commands that the backend can answer bypass the node's own
// connection handling.

import type { Release } from "../../engine/client.ts";
import type { ProxyBackend } from "../../node-lifecycle/backend.ts";
import { BackendStream } from "../../proxy/backend-stream.ts";
import { NAMED_COMMANDS } from "../../proxy/redis/backend-commands.ts";
import { BackendRequests } from "../../proxy/redis/backend-requests.ts";
import { type CommandCounter, RelayedCommands } from "../../proxy/redis/relayed-commands.ts";
import { RING_NAMED_COMMANDS } from "../../proxy/ring/ring-named-commands.ts";
import { RingRequests } from "../../proxy/ring/ring-requests.ts";
import { addBackendMetrics, addRingServerMetrics } from "../metrics/backend-metrics.ts";
import type { ProxyParts } from "../served-node.ts";
import type { RespDoorParts } from "./door.ts";
import { RequestWalker } from "./request-walker.ts";

/** Returns the function that wraps each client's stream, so that its commands reach the backend. */
export function serveFromBackend(
  { backend, redis }: ProxyBackend,
  { runtime, dispatcher, metrics, limits }: ProxyParts,
): RespDoorParts["serve"] {
  const { codec } = backend;
  addBackendMetrics(metrics, backend);
  if (redis !== undefined) addRingServerMetrics(metrics, redis);
  if (backend.options.kind === "redis") {
    const named = redis === undefined ? NAMED_COMMANDS : RING_NAMED_COMMANDS;
    for (const [i, [name]] of named.entries()) codec.relay.stopAt(name, i + 1);
  }
  const later = (task: () => void) => runtime.endOfTurn(task);
  return (stream, session) =>
    new BackendStream({
      stream,
      limits,
      later,
      requests: (client) => {
        const setWaiting = (release: Release | undefined, timeoutMs?: number) =>
          dispatcher.clients.setWaiting(session.facts.id, release, undefined, timeoutMs);
        const { pause, ring, settings, state } = dispatcher;
        const common = { backend, session, pause, state, setWaiting };
        // A ring member runs commands through the ring. A standalone node relays them to its
        // backend.
        const requests =
          ring === undefined || redis === undefined
            ? new BackendRequests(client, common)
            : new RingRequests(client, {
                ...common,
                runtime,
                ring,
                later,
                commands: redis.commands,
                blockedRetryMs: () => settings.get("blockedRetryMs"),
                maxTransactionBytes: () => settings.get("maxRequestBytes"),
              });
        const counter = counterOf(dispatcher, session.id);
        return new RelayedCommands(requests, client, { session, codec, counter });
      },
    });
}

function counterOf({ clients, table }: ProxyParts["dispatcher"], id: number): CommandCounter {
  return {
    total: () => clients.get(id)?.commandCount ?? 0,
    add(commands, requests, lastAt) {
      const walker = new RequestWalker(requests);
      walker.endOf(lastAt);
      // An unknown name is the client's own text, and could forge fields of CLIENT LIST.
      clients.get(id)?.countCommands(commands, table.get(walker.name)?.fullName ?? "NULL");
    },
  };
}
