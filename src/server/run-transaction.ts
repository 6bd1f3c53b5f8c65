/** Runs the commands of a transaction on the table of a standalone node. */
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { POLICIES } from "../store/kernel/kernel.ts";

/**
 * Calls `run` without serving blocked clients in between. A transaction that has been admitted may
 * exceed maxmemory, as in Redis, because it would otherwise be applied only in part. It may at most
 * double the memory, so that a command such as SETRANGE cannot take all of it.
 */
export function runTransaction(store: EmbeddedStore, run: () => void): void {
  const { maxMemoryBytes, maxMemoryPolicy } = store;
  if (maxMemoryBytes === 0) {
    store.waits.asOne(run);
    return;
  }
  const raised = 2 * Math.max(maxMemoryBytes, store.counter("usedBytes"));
  store.kernel.setMaxMemory(raised, POLICIES[maxMemoryPolicy]);
  try {
    store.waits.asOne(run);
  } finally {
    // The transaction may have changed the settings.
    store.setMaxMemory(store.maxMemoryBytes, store.maxMemoryPolicy);
  }
}
