// Revokes the acknowledgements of a replica that has lost its data. The replica may have copied its
// data back from the other replicas before they received a write, so its earlier acknowledgement of
// that write no longer counts.

import { clock } from "../limits";
import { linkPending, linkWaiting } from "../links/links";
import { AT_GOT, AT_OPENED, capacity, openSlotOf, PART, slotAt, slotGot, slotState, STATE_OPEN } from "./slot";
import { slotCheck } from "./slots";
import { noteLost } from "./lost-answers";

/**
 * A temporary flag that slotsDoubt() sets in a slot's acknowledgement count if the link has not yet
 * acknowledged the slot.
 */
const SPARED: u8 = 0x80;

/**
 * Handles the loss of data on the member at `link`. Subtracts one acknowledgement from every slot
 * that is at least `age` ms old, unless the slot is still waiting for that link.
 *
 * Slots do not record which links have acknowledged. An old slot may therefore lose another
 * member's acknowledgement, and fail with an unknown outcome as a result.
 */
export function slotsDoubt(link: u32, age: u32): void {
  const pending = linkPending(link);
  for (let i: u32 = 0; i < pending; i++) {
    const handle = linkWaiting(link, i);
    const slot = openSlotOf(handle);
    if (slot != 0 && (handle & PART) == 0) store<u8>(slot, <u8>slotGot(slot) | SPARED, AT_GOT);
  }
  for (let index: u32 = 0; index < capacity; index++) {
    const slot = slotAt(index);
    if (slotState(slot) != STATE_OPEN) continue;
    const got = <u8>slotGot(slot);
    if (got & SPARED) {
      store<u8>(slot, got & ~SPARED, AT_GOT);
    } else if (got != 0 && isOlder(slot, age)) {
      store<u8>(slot, got - 1, AT_GOT);
      noteLost(slot);
    }
  }
  // Check the slots in a separate pass, because deciding a slot can move slots and decide others.
  for (let index: u32 = 0; index < capacity; index++) {
    const slot = slotAt(index);
    if (slotState(slot) == STATE_OPEN && isOlder(slot, age)) slotCheck(slot);
  }
}

// @ts-ignore: decorator
@inline
function isOlder(slot: u32, age: u32): bool {
  return clock - load<u32>(slot, AT_OPENED) >= age << 6;
}
