// Implements --leave-on-stop: before it shuts down, a member hands its data over to the other
// members.

import type { Logger } from "../../base/logger.ts";
import type { TopologyKeeper } from "../../cluster/membership/keeper.ts";
import type { RingletNode } from "../../node-lifecycle/node.ts";
import { nodeRuntime } from "../../runtime/node/node-runtime.ts";

/**
 * Leaves the cluster. Resolves to true once the other members have all of this member's data, or to
 * false if the request is refused or --leave-timeout-ms expires.
 */
export async function leaveFirst(
  keeper: TopologyKeeper,
  { ring, settings }: RingletNode,
  log: Logger,
): Promise<boolean> {
  if (keeper.mayExit) return true;
  const timeoutMs = settings.get("leaveTimeoutMs");
  log.info("Leaving the cluster before shutdown. Send another signal to exit immediately.", {
    timeoutMs,
  });
  const { handOverBeforeStop } = await import("../../runtime/node/cluster/member.ts");
  const parts = { ring: ring!, runtime: nodeRuntime, log };
  return handOverBeforeStop(parts, timeoutMs, (text) => log.warn(text));
}
