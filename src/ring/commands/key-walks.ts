// Walks through what is at one key (HSCAN and its kind): each replica goes through it in an order
// of its own, so who has begun a walk goes on with it. Any other would begin it anew.

import { latin1 } from "../../base/latin1.ts";
import { Walker } from "../../store/walker.ts";
import { indexesIn, type Member } from "../placement/topology.ts";
import type { RingPort } from "../ring-api.ts";
import type { ReplicaCommand } from "./own-copy.ts";

/** Longest cursor that can be one of ours, in bytes. */
const MAX_CURSOR_BYTES = 20;

/**
 * The other member that has begun the walk which a command goes on with; undefined where there is
 * none that can go on.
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
