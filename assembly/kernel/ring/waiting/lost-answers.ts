// Answers of a slot that do not count, and what they leave open: who may hold what was sent all the
// same.

import { ATTACHMENT_SPOILED, attachmentBody, attachmentFind, attachmentTake } from "./attachments";
import {
  AT_OPEN,
  LOST_SHIFT,
  MOST_LOST,
  OPEN_MASK,
  SLOT_MULTI,
  slotAttach,
  slotExtra,
  slotGot,
  slotHas,
  slotNeed,
} from "./slot";

// Links in the body of ATTACHMENT_SPOILED.
const FAILED: u32 = 0;
const REFUSED: u32 = 4;

/**
 * Notes that a replica may hold what it has not acknowledged: nobody knows, or it has lost its
 * memory and holds it for certain.
 */
export function noteLost(slot: u32): void {
  const open = <u32>load<u8>(slot, AT_OPEN);
  if (open >> LOST_SHIFT < MOST_LOST) store<u8>(slot, <u8>(open + (1 << LOST_SHIFT)), AT_OPEN);
}

/** Answers that may still come. */
// @ts-ignore: decorator
@inline
export function slotOpenAnswers(slot: u32): u32 {
  return <u32>load<u8>(slot, AT_OPEN) & OPEN_MASK;
}

/**
 * Whether so many replicas may hold, or come to hold, what a slot has sent, that a quorum of them
 * may.
 */
export function slotMayBeHeld(slot: u32): bool {
  const open = <u32>load<u8>(slot, AT_OPEN);
  return slotGot(slot) + (open & OPEN_MASK) + (open >> LOST_SHIFT) >= slotNeed(slot);
}

/**
 * Notes that a request, or a part of one, was refused on a link; false without memory: the slot
 * must fail.
 */
export function slotRefused(slot: u32, link: u32): bool {
  return !slotHas(slot, SLOT_MULTI) || spoil(slot, link, REFUSED);
}

/**
 * Notes that a part of a request failed on a link: what comes last there does not count either.
 * False as slotRefused().
 */
export function notePartFailed(slot: u32, link: u32): bool {
  return spoil(slot, link, FAILED);
}

function spoil(slot: u32, link: u32, kind: u32): bool {
  const spoiled = spoiledOf(slot);
  if (spoiled == 0) return false;
  store<u32>(spoiled + kind, load<u32>(spoiled + kind) | (<u32>1 << (link & 31)));
  return true;
}

/**
 * Links on which a part of a request was refused and nothing failed, but for `refusers`: they hold
 * what those refused.
 */
export function slotHolders(slot: u32, refusers: u32): u32 {
  const spoiled = attachmentFind(slotExtra(slot), ATTACHMENT_SPOILED);
  if (spoiled == 0) return 0;
  const body = attachmentBody(spoiled);
  return <u32>popcnt(load<u32>(body, REFUSED) & ~load<u32>(body, FAILED) & ~refusers);
}

/**
 * Links that may hold a part of a request though they have not said so: they were lost with their
 * answers, or failed another part.
 */
export function slotLost(slot: u32): u32 {
  const spoiled = attachmentFind(slotExtra(slot), ATTACHMENT_SPOILED);
  const failed: u32 = spoiled == 0 ? 0 : <u32>popcnt(load<u32>(attachmentBody(spoiled), FAILED));
  return (<u32>load<u8>(slot, AT_OPEN) >> LOST_SHIFT) + failed;
}

/** Whether a slot cannot get what it needs if one more of the open answers does not count. */
export function slotIsLost(slot: u32): bool {
  return slotGot(slot) + slotOpenAnswers(slot) <= slotNeed(slot);
}

/** The links of a slot that do not count, see ATTACHMENT_SPOILED; 0 without memory. */
function spoiledOf(slot: u32): u32 {
  let spoiled = attachmentFind(slotExtra(slot), ATTACHMENT_SPOILED);
  if (spoiled == 0) {
    spoiled = attachmentTake(ATTACHMENT_SPOILED, 8);
    if (spoiled == 0) return 0;
    store<u64>(attachmentBody(spoiled), 0);
    slotAttach(slot, spoiled);
  }
  return attachmentBody(spoiled);
}

// @ts-ignore: decorator
@inline
export function isSpoiled(slot: u32, link: u32): bool {
  if (!slotHas(slot, SLOT_MULTI)) return false;
  const spoiled = attachmentFind(slotExtra(slot), ATTACHMENT_SPOILED);
  if (spoiled == 0) return false;
  const body = attachmentBody(spoiled);
  return (((load<u32>(body, FAILED) | load<u32>(body, REFUSED)) >> (link & 31)) & 1) != 0;
}
