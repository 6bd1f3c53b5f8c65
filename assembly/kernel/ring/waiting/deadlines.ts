// Tracks the earliest time at which a slot (a pending request) can become due, so that expire.ts
// does not scan all slots on every call. A slot is due at its deadline, or when it is a read that
// has waited too long for the only replica that it was sent to.

import { clock, patience, requestTimeoutMs } from "../limits";
import { AT_OPENED } from "./slot";

/** No slot is due before this time on the ring's clock. */
let quietUntil: u32 = 0;
/**
 * The request timeout and the single-replica timeout (`patience`) from which `quietUntil` was
 * computed, in 1/64 ms.
 */
let quietTimeout: u32 = 0;
let quietTimeoutFactor: u32 = 0;

export function deadlinesInit(): void {
  quietUntil = 0;
  quietTimeout = 0;
  quietTimeoutFactor = 0;
}

/** Schedules the timeout check for a new slot whose read was sent to only one replica. */
export function oneIsAsked(): void {
  dueAt(clock + patience);
}

function dueAt(time: u32): void {
  if (<i32>(time - quietUntil) < 0) quietUntil = time;
}

/** Backdates a slot so that it expires as if it had been opened `age` ms ago. */
export function slotBackdate(slot: u32, age: u32): void {
  const timeout = requestTimeoutMs << 6;
  const opened = clock - min(age << 6, timeout);
  store<u32>(slot, opened, AT_OPENED);
  dueAt(opened + timeout);
}

/**
 * Returns true if a slot may be due, given that slots fail at an age of `timeout` (in 1/64 ms). The
 * caller must then scan the slots and call dueIn() with the time until the next one is due.
 */
export function someMayBeDue(timeout: u32): bool {
  const isUnchanged = timeout == quietTimeout && patience == quietTimeoutFactor;
  if (isUnchanged && <i32>(clock - quietUntil) < 0) return false;
  quietTimeout = timeout;
  quietTimeoutFactor = patience;
  return true;
}

/** Records that no existing slot is due for `time`, in 1/64 ms. */
export function dueIn(time: u32): void {
  quietUntil = clock + time;
}
