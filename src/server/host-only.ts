// Disables the kernel's fast path while the node rejects some commands.

import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { ClientState } from "./client-state.ts";
import type { ClientRegistry } from "./clients.ts";
import type { ServingState } from "./serving-state.ts";

/**
 * Routes all client commands to the host while the disk rejects writes, the container is nearly
 * full, the serving state is not "normal", or the node is a replica.
 */
export function followRefusals(
  store: EmbeddedStore,
  state: ServingState,
  clients: ClientRegistry,
): void {
  store.onRefusal(() => guardClients(store, clients));
  state.onChange(() => {
    for (const { session } of clients)
      session.setHostOnly("state", state.restricts(session.facts.id));
  });
  clients.onAdd(({ session }) => {
    if (mayRefuse(store)) guard(store, session);
    if (state.restricts(session.facts.id)) session.setHostOnly("state", true);
  });
}

/** Must be called when the store may start or stop to refuse writes that the kernel would run. */
export function guardClients(store: EmbeddedStore, clients: ClientRegistry): void {
  for (const { session } of clients) guard(store, session);
}

function guard({ refusal, containerLimit }: EmbeddedStore, session: ClientState): void {
  session.setHostOnly("disk", refusal !== undefined);
  session.setHostOnly("container", containerLimit?.isGuarding === true);
}

const mayRefuse = ({ refusal, containerLimit }: EmbeddedStore): boolean =>
  refusal !== undefined || containerLimit?.isGuarding === true;
