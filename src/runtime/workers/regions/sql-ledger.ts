/** Stores a region's ledger in one row. An object that belongs to no ring stores nothing. */
import { messageOf } from "../../../base/errors.ts";
import type { Logger } from "../../../base/logger.ts";
import type { LedgerState, LedgerStorage } from "../../../regions/ledger.ts";
import type { ObjectStorage } from "../platform.ts";
import { run } from "../sql.ts";

/** Throws RingletError DISK_FAILED. */
export function readLedger(storage: ObjectStorage): LedgerState | undefined {
  const [table] = run(storage, "SELECT 1 FROM sqlite_master WHERE name = 'ringlet_region'");
  const [row] = table ? run(storage, "SELECT state FROM ringlet_region") : [];
  return row && JSON.parse(row.state as string);
}

/** Failures are only logged. A write that needs the row fails in the same storage. */
export function ledgerStorage(storage: ObjectStorage, log: Logger): LedgerStorage {
  const failed = (error: unknown) =>
    log.error("Could not store the state of this region.", { reason: messageOf(error) });
  return {
    save(state) {
      try {
        run(storage, "CREATE TABLE IF NOT EXISTS ringlet_region (id INTEGER PRIMARY KEY, state)");
        run(storage, "INSERT OR REPLACE INTO ringlet_region VALUES (0, ?)", JSON.stringify(state));
      } catch (error) {
        failed(error);
      }
    },
    setAlarm: (time) => void storage.setAlarm(time).catch(failed),
    deleteAlarm: () => void storage.deleteAlarm().catch(failed),
  };
}
