// A replica that has lost its memory since it acknowledged: it may have copied from the others what
// they held before they got the write, so that its acknowledgement says nothing any more.

import { clock } from "../limits";
import { linkPending, linkWaiting } from "../links/links";
import { AT_GOT, AT_OPENED, capacity, openSlotOf, PART, slotAt, slotGot, slotState, STATE_OPEN } from "./slot";
import { slotCheck } from "./slots";
import { noteLost } from "./lost-answers";

/** In the byte of acknowledgements, within slotsDoubt(): the link has not acknowledged. */
const SPARED: u8 = 0x80;

/**
 * The member of a link has lost its memory: of every slot that was opened at least `age` ms ago one
 * acknowledgement counts no more, unless it waits for this very link. Which links a slot has heard
 * is not kept: one that waits for others for so long may lose what another has acknowledged, and
 * fail for that with an unknown outcome.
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
  // Slots may move, and others may be decided with one.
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
