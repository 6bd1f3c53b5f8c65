// Voids what holds a slot that is gone, before the generation of that slot comes again: entries of
// the FIFOs of links whose members do not answer, children of slots that were decided without them,
// and what followed slots that are still open.

import { ATTACHMENT_FOLLOWER, attachmentBody, attachmentKind, attachmentNext, isAttachment } from "./attachments";
import { NO_SLOT } from "../limits";
import { linksForgetGone } from "../links/links";
import { AT_BEGIN, capacity, KIND_CHILD, slotAt, slotExtra, slotKind, slotOf, slotParent, slotState, STATE_FREE } from "./slot";

/** Comes whenever half as many slots were taken as it takes for a generation to come again. */
export function sweepHandles(): void {
  linksForgetGone();
  for (let number: u32 = 0; number < capacity; number++) {
    const slot = slotAt(number);
    if (slotState(slot) == STATE_FREE) continue;
    if (slotKind(slot) == KIND_CHILD && slotOf(slotParent(slot)) == 0) store<u32>(slot, NO_SLOT, AT_BEGIN);
    forgetFollowers(slot);
  }
}

/** Forgets followers of a slot that are gone, before their handles come again. */
function forgetFollowers(slot: u32): void {
  let at = slotExtra(slot);
  while (isAttachment(at)) {
    const body = attachmentBody(at);
    if (attachmentKind(at) == ATTACHMENT_FOLLOWER && slotOf(load<u32>(body)) == 0) store<u32>(body, NO_SLOT);
    at = attachmentNext(at);
  }
}
