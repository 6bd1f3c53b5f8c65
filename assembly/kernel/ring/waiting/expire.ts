// Handles timeouts of slots (pending requests). An expired slot fails. A read that is waiting for a
// single slow replica is passed to the host, which asks other replicas.

import { incrementCounter, SLOTS_EXPIRED } from "../counters";
import { clock, patience, requestTimeoutMs } from "../limits";
import { dueIn, someMayBeDue } from "./deadlines";
import {
  AT_OPENED,
  capacity,
  freeCount,
  KIND_CLIENT,
  slotAsksOne,
  slotAt,
  slotKind,
  slotReplicas,
  slotState,
  STATE_OPEN,
  STATE_RETRY,
} from "./slot";
import { slotFail, slotFailClient, slotRetry } from "./slots";

/**
 * Fails all expired slots. If a read is waiting for a slow replica and the key has other replicas,
 * passes the read to the host for a retry. Returns the number of slots affected.
 */
export function expireSlots(): u32 {
  const timeout = requestTimeoutMs << 6;
  if (capacity == freeCount) {
    // Keep the due time current. The clock wraps around, so after half of its range an old time
    // would appear to be in the future.
    dueIn(0);
    return 0;
  }
  if (!someMayBeDue(timeout)) return 0;
  let soonest = timeout;
  let expired: u32 = 0;
  let handedOver: u32 = 0;
  for (let index: u32 = 0; index < capacity; index++) {
    const slot = slotAt(index);
    const state = slotState(slot);
    if (state != STATE_OPEN && state != STATE_RETRY) continue;
    const age = clock - load<u32>(slot, AT_OPENED);
    if (age >= timeout) {
      expired++;
      expire(slot);
      continue;
    }
    soonest = min(soonest, timeout - age);
    if (state != STATE_OPEN || !slotAsksOne(slot)) continue;
    // Asking the only replica again would add to its load.
    if (slotReplicas(slot) == 1) continue;
    if (age < patience) {
      soonest = min(soonest, patience - age);
      continue;
    }
    handedOver++;
    slotRetry(slot);
  }
  dueIn(soonest);
  incrementCounter(SLOTS_EXPIRED, expired);
  return expired + handedOver;
}

function expire(slot: u32): void {
  if (slotKind(slot) == KIND_CLIENT) slotFailClient(slot);
  else slotFail(slot);
}
