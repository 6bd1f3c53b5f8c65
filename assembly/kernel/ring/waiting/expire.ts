// Slots whose time is over: they fail, and reads that wait for one replica alone go to the host,
// which asks others.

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
  slotState,
  STATE_OPEN,
  STATE_RETRY,
} from "./slot";
import { slotFail, slotFailClient, slotRetry } from "./slots";

/**
 * Fails every slot that is too old, and hands reads to the host whose one replica keeps them
 * waiting; how many.
 */
export function expireSlots(): u32 {
  const timeout = requestTimeoutMs << 6;
  if (capacity == freeCount) {
    // It must not stay behind the clock: half of its range later it would seem to be ahead.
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
