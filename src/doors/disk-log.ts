// Logs when a node is low on disk space, and when it has enough again.

import type { RingletNode } from "../node-lifecycle/node.ts";
import { diskWarning } from "../server/disk-use.ts";
import type { Dispatcher } from "../server/dispatcher.ts";

const CHECK_MS = 1000;
/** The pause after a warning, so that a node that hovers at the threshold does not flood the log. */
const QUIET_MS = 60_000;

export function logLowDiskSpace(node: RingletNode, dispatcher: Dispatcher): void {
  const { log, runtime } = node;
  let hasWarned = false;
  let checkAt = 0;
  const check = () => {
    if (runtime.monotonic() < checkAt) return;
    const warning = diskWarning(dispatcher);
    checkAt = runtime.monotonic() + (warning !== undefined && !hasWarned ? QUIET_MS : CHECK_MS);
    if (hasWarned === (warning !== undefined)) return;
    hasWarned = !hasWarned;
    const fields = { freeBytes: dispatcher.diskTotals!.freeBytes ?? "unknown" };
    if (hasWarned) log.warn(`This node ${warning}.`, fields);
    else log.info("This node has enough free disk space again.", fields);
  };
  node.onTick(check, () => Number.POSITIVE_INFINITY);
}
