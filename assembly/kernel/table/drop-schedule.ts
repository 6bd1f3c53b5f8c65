// Records when expired-values.ts next has a value to drop.

import { canDropValue, GRACE_MS } from "../counters/dropped";
import { recordBlock } from "../counters/record";
import { recordExpiry, recordValue, recordValueLength } from "../records/record";

/** The earliest end of a grace period, in ms since the epoch. */
export let dropDueAt: u64 = 0;

export function clearDropSchedule(): void {
  dropDueAt = u64.MAX_VALUE;
}

export function holdsValue(record: u32): bool {
  return canDropValue(recordBlock(record), recordValue(record), recordValueLength(record));
}

/** Schedules a pass for a hidden counter, if it still has its value. */
export function scheduleDrop(record: u32): void {
  if (holdsValue(record)) dropDueAt = min(dropDueAt, recordExpiry(record) + GRACE_MS);
}
