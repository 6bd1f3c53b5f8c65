// Defines the connections that a node opens itself, and which rules for clients apply to them.

import type { Runtime, Timer } from "../base/runtime.ts";

/**
 * The role of a connection that the node has opened. A client's connection has none.
 *
 * No own connection needs a password, has a rate limit, counts towards `maxclients`, or is closed
 * by `timeout`, a change of users or a filter of CLIENT KILL.
 *
 * - embedded: runs the commands of the application that embeds the node. It is a client in all
 *   other respects, and CLIENT KILL closes it if it is given the ID. It does not wait for a lasting pause.
 * - helper: does the work of a client's command that has been admitted. It is hidden, has no buffer
 *   limits, and can run disabled commands. CLIENT PAUSE delays it, as it would delay the client.
 * - internal: does the node's own work, such as replication or a save. It is like a helper, but is
 *   never paused.
 */
export type OwnRole = "embedded" | "helper" | "internal";

/** Returns the role of an in-process connection with the given name. */
export function roleOf(name: string): OwnRole {
  if (name === "embedded") return "embedded";
  return name === "migrate" ? "helper" : "internal";
}

/** Returns true for a connection that no command shows, counts or closes. */
export const isHidden = (role: OwnRole | undefined): boolean =>
  role === "helper" || role === "internal";

/** A pause with this much time left is meant to last until the node stops, as after a cut-over. */
const LASTING_PAUSE_MS = 3_600_000;
const PAUSE_CHECK_MS = 250;

export const LASTING_PAUSE_ERROR =
  "READONLY this node is paused for more than an hour, as after the cut-over of a migration; nothing was run. Use the new server, or end the pause with CLIENT UNPAUSE";

/**
 * Calls `refuse` once a pause has become long, if it will last for another hour. An application
 * that waits for its requests before it closes its embedded node could otherwise never stop.
 */
export function watchLastingPause(
  runtime: Pick<Runtime, "after">,
  pause: { readonly description: { readonly isLong: boolean } | undefined; remainingMs: number },
  refuse: () => void,
): Timer {
  let timer: Timer | undefined;
  const check = () => {
    if (pause.description?.isLong && pause.remainingMs > LASTING_PAUSE_MS) refuse();
    else timer = runtime.after(PAUSE_CHECK_MS, check);
  };
  check();
  return { cancel: () => timer?.cancel() };
}
