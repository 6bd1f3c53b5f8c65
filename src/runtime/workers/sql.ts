/** Runs SQL in the storage of a Durable Object, and translates its errors to RingletError. */
import { messageOf, RingletError } from "../../base/errors.ts";
import type { ObjectStorage, SqlResult, SqlValue } from "./platform.ts";

/** The maximum number of bytes stored in one row. Workers allow 2 MB. */
export const ROW_BYTES = 1024 * 1024;

/** Runs a query and returns its rows. Throws RingletError DISK_FULL or DISK_FAILED. */
export function run(
  { sql }: ObjectStorage,
  query: string,
  ...values: readonly SqlValue[]
): Record<string, SqlResult>[] {
  try {
    return [...sql.exec(query, ...values)];
  } catch (cause) {
    throw reasonOf(cause);
  }
}

/** Throws RingletError DISK_FAILED. */
export const hasTable = (storage: ObjectStorage, name: string): boolean =>
  run(storage, "SELECT 1 FROM sqlite_master WHERE name = ? LIMIT 1", name).length !== 0;

/** Runs `task` atomically. Throws its errors, and RingletError DISK_FULL or DISK_FAILED. */
export function transaction(storage: ObjectStorage, task: () => void): void {
  let taskError: unknown;
  try {
    storage.transactionSync(() => {
      try {
        task();
      } catch (error) {
        taskError = error;
        throw error;
      }
    });
  } catch (cause) {
    throw taskError ?? reasonOf(cause);
  }
}

/**
 * A sync that does nothing, because Workers hold back all output until earlier writes are durable.
 */
export const HELD_BACK = async (): Promise<void> => {};

function reasonOf(cause: unknown): RingletError {
  const reason = messageOf(cause);
  return /SQLITE_FULL|full/.test(reason)
    ? new RingletError(
        "DISK_FULL",
        "the storage of the Durable Object is full; nothing was written",
        { cause },
      )
    : new RingletError("DISK_FAILED", `the storage of the Durable Object: ${reason}`, { cause });
}
