/** Implements node.leave(), `leaveOnStop` and the removal of members that an application embeds. */
import { RingletError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/logger.ts";
import { HOW_TO_JOIN } from "../../../cluster/membership/agreed-members.ts";
import { handOver, handOverBeforeStop } from "../../../cluster/membership/leaving.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { warnVisibly } from "../visible-warning.ts";

export interface LeaveOptions {
  /** The time limit for the handover, in ms. Default: the setting `leaveTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

/** Leaves the cluster and disconnects the clients. See Node.leave() for the errors. */
export async function leave(
  served: ServedNode,
  log: Logger,
  options?: LeaveOptions,
): Promise<void> {
  const { ring, settings } = served.node;
  if (ring === undefined) {
    throw new RingletError(
      "RING_REFUSED",
      "this is a standalone node, so no other member can take its data: use close() instead",
    );
  }
  const timeoutMs = options?.timeoutMs ?? settings.get("leaveTimeoutMs");
  if (typeof timeoutMs !== "number" || !(timeoutMs > 0)) {
    throw new RingletError("BAD_ARGUMENT", "timeoutMs must be a positive number of milliseconds");
  }
  await handOver({ ring, runtime: nodeRuntime, log }, timeoutMs);
  await served.drain();
  await ring.keeper.letGo();
}

/** Like leave(), but only warns if the member cannot leave. */
export async function leaveOnStop(served: ServedNode, log: Logger): Promise<void> {
  const ring = served.node.ring!;
  const timeoutMs = served.node.settings.get("leaveTimeoutMs");
  const warn = (text: string) => warnVisibly(log, "RINGLET_LEAVE", text);
  if (!(await handOverBeforeStop({ ring, runtime: nodeRuntime, log }, timeoutMs, warn))) return;
  await served.drain();
  await ring.keeper.letGo();
}

/** Disconnects the clients of a member that an operator has removed, so that the change can end. */
export async function followRemoval(served: ServedNode, log: Logger): Promise<void> {
  const text = `This node has been removed from its cluster, and closes: ${HOW_TO_JOIN}.`;
  warnVisibly(log, "RINGLET_LEAVE", text);
  await served.drain();
  await served.node.ring!.keeper.letGo();
}
