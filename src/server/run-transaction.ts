/** Runs the commands of a transaction on the table of a standalone node. */
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { POLICIES } from "../store/kernel/kernel.ts";

/** The least amount by which a transaction may exceed maxmemory. */
const MIN_EXCESS_BYTES = 8 * 1024 * 1024;

/**
 * Calls `run` without serving blocked clients in between. A transaction that has been admitted may
 * exceed maxmemory, as in Redis, because it would otherwise be applied only in part. The excess is
 * bounded, so that a command such as SETRANGE cannot take all of it.
 */
export function runTransaction(store: EmbeddedStore, run: () => void): void {
  const { maxMemoryBytes, maxMemoryPolicy } = store;
  if (maxMemoryBytes === 0) {
    store.waits.asOne(run);
    return;
  }
  const from = Math.max(maxMemoryBytes, store.counter("usedBytes"));
  const raised = from + Math.max(maxMemoryBytes, MIN_EXCESS_BYTES);
  store.kernel.setMaxMemory(raised, POLICIES[maxMemoryPolicy]);
  try {
    store.waits.asOne(run);
  } finally {
    // The transaction may have changed the settings.
    store.setMaxMemory(store.maxMemoryBytes, store.maxMemoryPolicy);
  }
}
