// Redis clients of a node with a server behind it: what they send that the server can answer passes by the node's connections.

import type { Release } from "../../engine/client.ts";
import type { ServerBehind } from "../../node/backend.ts";
import { BackendStream } from "../../proxy/backend-stream.ts";
import { NAMED_COMMANDS } from "../../proxy/redis/backend-commands.ts";
import { BackendRequests } from "../../proxy/redis/backend-requests.ts";
import { RelayedCommands } from "../../proxy/redis/relayed-commands.ts";
import { RING_NAMED_COMMANDS } from "../../proxy/ring/ring-named-commands.ts";
import { RingRequests } from "../../proxy/ring/ring-requests.ts";
import { addBackendMetrics, addRingServerMetrics } from "../metrics/backend-metrics.ts";
import type { BehindParts } from "../served-node.ts";
import type { RespDoorParts } from "./door.ts";

/** Serves clients from the server behind a node. */
export function serveFromBehind(
  { backend, redis }: ServerBehind,
  { runtime, dispatcher, metrics, limits }: BehindParts,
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
        const setWaiting = (release: Release | undefined) =>
          dispatcher.clients.setWaiting(session.facts.id, release);
        const { pause, ring, settings, state } = dispatcher;
        const common = { backend, session, pause, state, setWaiting };
        // A member of a ring has the ring run commands; a node that is alone passes them to its server.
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
        return new RelayedCommands(requests, client, { session, codec });
      },
    });
}
