// Disables the kernel's fast path while the node rejects some commands.

import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { ClientRegistry } from "./clients.ts";
import type { ServingState } from "./serving-state.ts";

/**
 * Routes all client commands to the host while the disk rejects writes or the serving state is not
 * "normal".
 */
export function followRefusals(
  store: EmbeddedStore,
  state: ServingState,
  clients: ClientRegistry,
): void {
  store.onRefusal(() => {
    for (const { session } of clients) session.setHostOnly("disk", store.refusal !== undefined);
  });
  state.onChange((name) => {
    for (const { session } of clients) session.setHostOnly("state", name !== "normal");
  });
  clients.onAdd(({ session }) => {
    if (store.refusal !== undefined) session.setHostOnly("disk", true);
    if (state.name !== "normal") session.setHostOnly("state", true);
  });
}
