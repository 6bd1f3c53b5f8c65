// Routes HSCAN and similar iterations. Each replica iterates in its own order, so the member that
// started an iteration must continue it. Any other member would start again.

import { latin1 } from "../../base/latin1.ts";
import { indexesIn, type Member } from "../../cluster/placement/topology.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import { Walker } from "../../store/walker.ts";
import type { ReplicaCommand } from "./requests/own-copy.ts";

/** The maximum length of a valid cursor, in bytes. */
const MAX_CURSOR_BYTES = 20;

/**
 * Returns the other member that issued the command's cursor. Returns undefined if there is none, or
 * if that member cannot continue the iteration.
 */
export function walkerOf(
  { found, args, set }: ReplicaCommand,
  port: Pick<RingPort, "topology" | "isReadable">,
): Member | undefined {
  const { topology } = port;
  const { cursor } = found.command;
  const text = cursor === undefined ? undefined : args[cursor];
  if (text === undefined || text.length > MAX_CURSOR_BYTES) return undefined;
  const index = /^\d+$/.test(latin1(text))
    ? Walker.memberOf(BigInt(latin1(text)), indexesIn(topology))
    : undefined;
  const walker = index === undefined ? undefined : topology.memberAt(index);
  if (walker === undefined || walker === topology.self || !port.isReadable(walker))
    return undefined;
  const holds = [set.local, ...set.remote].some((replicas) => replicas.includes(walker));
  return holds ? walker : undefined;
}
