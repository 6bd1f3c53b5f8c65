// While the node does not allow all commands, the kernel runs none by itself.

import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { ClientRegistry } from "./clients.ts";
import type { ServingState } from "./serving-state.ts";

/** Has every command of all clients come to the host while the disk takes no writes, or the state of the node is not the usual one. */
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
