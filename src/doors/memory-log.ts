// Logs when a node is nearly full, when it runs out of memory, and when it has free memory again.

import type { RingletNode } from "../node-lifecycle/node.ts";
import type { Dispatcher } from "../server/dispatcher.ts";
import {
  limitText,
  memoryRemedy,
  memoryUse,
  memoryWarning,
  snapshotWarning,
  WARNING_PERCENT,
} from "../server/memory-use.ts";
import { isOutOfMemory } from "../server/storage-faults.ts";
import { hasMostlyTombstones } from "../store/fullness.ts";

/** The pause after a warning, so that a node that hovers at its limit does not flood the log. */
const QUIET_MS = 10_000;
/** The pause after the warning that a member could not copy a snapshot. */
const SNAPSHOT_QUIET_MS = 3_600_000;
/** A node warns again that it is nearly full only after it has been below this percentage. */
const RELIEVED_PERCENT = WARNING_PERCENT - 5;

export function logFullMemory(node: RingletNode, dispatcher: Dispatcher): void {
  const { log, runtime, settings, store } = node;
  let wasFull = false;
  let hasWarned = false;
  let checkAt = 0;
  let snapshotAt = 0;
  const check = () => {
    if (node.ring?.rest.isOn || runtime.monotonic() < checkAt) return;
    const use = memoryUse(dispatcher);
    if (use.isNearlyFull && !hasWarned) log.warn(`This node ${memoryWarning(dispatcher, use)}.`);
    hasWarned = use.isNearlyFull || (hasWarned && use.percent >= RELIEVED_PERCENT);
    const ofSnapshot = runtime.monotonic() < snapshotAt ? undefined : snapshotWarning(dispatcher);
    if (ofSnapshot !== undefined) {
      log.warn(`This node ${ofSnapshot}.`);
      snapshotAt = runtime.monotonic() + SNAPSHOT_QUIET_MS;
    }
    if (isOutOfMemory(dispatcher) === wasFull) return;
    wasFull = !wasFull;
    if (!wasFull) return log.info("This node has free memory again.");
    checkAt = runtime.monotonic() + QUIET_MS;
    const remedy = hasMostlyTombstones(store)
      ? `It has more tombstones than keys, and frees them when all replicas have them. Bring back or remove any member that is down, or raise ${limitText(dispatcher, use.limit)}`
      : memoryRemedy(dispatcher, use);
    log.warn(`This node is out of memory, and refuses writes that do not fit. ${remedy}.`, {
      maxmemory: settings.get("maxMemoryBytes"),
      ceiling: settings.get("ceilingBytes"),
    });
  };
  node.onTick(check, () => Number.POSITIVE_INFINITY);
}
