/** Runs the commands of a transaction on the table of a standalone node. */
import type { EmbeddedStore } from "../store/embedded-store.ts";

/** The least amount by which a transaction may exceed maxmemory. */
const MIN_EXCESS_BYTES = 8 * 1024 * 1024;

/**
 * Calls `run` without serving blocked clients in between. A transaction that has been admitted may
 * exceed maxmemory, as in Redis, because it would otherwise be applied only in part. The excess is
 * bounded, so that a command such as SETRANGE cannot take all memory.
 */
export function runTransaction(store: EmbeddedStore, run: () => void): void {
  const { maxMemoryBytes } = store;
  store.changes.beforeTransaction();
  // EXEC admits scripts even above the limit, because they may only read. They get no excess then.
  if (maxMemoryBytes === 0 || store.counter("usedBytes") > store.tableLimit(maxMemoryBytes)) {
    store.waits.asOne(run);
    return;
  }
  store.allowExcess(Math.max(maxMemoryBytes, MIN_EXCESS_BYTES));
  try {
    store.waits.asOne(run);
  } finally {
    store.allowExcess(0);
  }
}
