// Invalidates the handles of freed slots before the slots' generation numbers wrap around. Such
// handles remain in the FIFOs of links to unresponsive members, in children whose parent was
// decided without them, and in the FOLLOWER attachments of open slots.

import { ATTACHMENT_FOLLOWER, attachmentBody, attachmentKind, attachmentNext, isAttachment } from "./attachments";
import { NO_SLOT } from "../limits";
import { linksForgetGone } from "../links/links";
import { AT_BEGIN, capacity, KIND_CHILD, slotAt, slotExtra, slotKind, slotOf, slotParent, slotState, STATE_FREE } from "./slot";

/**
 * Invalidates all stale handles. Runs each time half as many slots have been allocated as it takes
 * for a generation to repeat.
 */
export function sweepHandles(): void {
  linksForgetGone();
  for (let number: u32 = 0; number < capacity; number++) {
    const slot = slotAt(number);
    if (slotState(slot) == STATE_FREE) continue;
    if (slotKind(slot) == KIND_CHILD && slotOf(slotParent(slot)) == 0) store<u32>(slot, NO_SLOT, AT_BEGIN);
    forgetFollowers(slot);
  }
}

/** Invalidates the handles of a slot's freed followers before those handles are reused. */
function forgetFollowers(slot: u32): void {
  let at = slotExtra(slot);
  while (isAttachment(at)) {
    const body = attachmentBody(at);
    if (attachmentKind(at) == ATTACHMENT_FOLLOWER && slotOf(load<u32>(body)) == 0) store<u32>(body, NO_SLOT);
    at = attachmentNext(at);
  }
}
