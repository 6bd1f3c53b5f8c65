// When the next slot may be due: at its deadline, or when its read has waited long enough for the
// one replica that it was sent to.

import { clock, patience, requestTimeoutMs } from "../limits";
import { AT_OPENED } from "./slot";

/** Before this nothing is due, by the clock of the ring. */
let quietUntil: u32 = 0;
/** The deadline and the patience that `quietUntil` counts with, in 1/64 ms. */
let quietTimeout: u32 = 0;
let quietTimeoutFactor: u32 = 0;

export function deadlinesInit(): void {
  quietUntil = 0;
  quietTimeout = 0;
  quietTimeoutFactor = 0;
}

/** A slot is opened for which one replica alone is asked. */
export function oneIsAsked(): void {
  dueAt(clock + patience);
}

function dueAt(time: u32): void {
  if (<i32>(time - quietUntil) < 0) quietUntil = time;
}

/** Has a slot expire as one that was opened so many ms ago. */
export function slotBackdate(slot: u32, age: u32): void {
  const timeout = requestTimeoutMs << 6;
  const opened = clock - min(age << 6, timeout);
  store<u32>(slot, opened, AT_OPENED);
  dueAt(opened + timeout);
}

/**
 * Whether a slot may be due, when they fail at an age of `timeout`, in 1/64 ms. Then dueIn() says
 * when the next one is.
 */
export function someMayBeDue(timeout: u32): bool {
  const isUnchanged = timeout == quietTimeout && patience == quietTimeoutFactor;
  if (isUnchanged && <i32>(clock - quietUntil) < 0) return false;
  quietTimeout = timeout;
  quietTimeoutFactor = patience;
  return true;
}

/** Nothing is due for so long, in 1/64 ms, unless a slot is opened. */
export function dueIn(time: u32): void {
  quietUntil = clock + time;
}
