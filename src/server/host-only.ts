// Disables the kernel's fast path while the node rejects some commands.

import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { ClientRegistry } from "./clients.ts";
import type { ServingState } from "./serving-state.ts";

/**
 * Routes all client commands to the host while the disk rejects writes, the serving state is not
 * "normal", or the node is a replica.
 */
export function followRefusals(
  store: EmbeddedStore,
  state: ServingState,
  clients: ClientRegistry,
): void {
  store.onRefusal(() => {
    for (const { session } of clients) session.setHostOnly("disk", store.refusal !== undefined);
  });
  state.onChange(() => {
    for (const { session } of clients)
      session.setHostOnly("state", state.restricts(session.facts.id));
  });
  clients.onAdd(({ session }) => {
    if (store.refusal !== undefined) session.setHostOnly("disk", true);
    if (state.restricts(session.facts.id)) session.setHostOnly("state", true);
  });
}
