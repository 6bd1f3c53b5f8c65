// Tracks the responses that do not count as acknowledgements for a slot (a pending request), and
// determines how many replicas may nevertheless hold the write.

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

// Offsets of the two link masks in the body of ATTACHMENT_SPOILED.
const FAILED: u32 = 0;
const REFUSED: u32 = 4;

/**
 * Records that a replica may hold a write without a valid acknowledgement. Either the outcome is
 * unknown, or the replica stored the write but has lost its earlier data.
 */
export function noteLost(slot: u32): void {
  const open = <u32>load<u8>(slot, AT_OPEN);
  if (open >> LOST_SHIFT < MOST_LOST) store<u8>(slot, <u8>(open + (1 << LOST_SHIFT)), AT_OPEN);
}

/** Returns the number of responses that are still outstanding. */
// @ts-ignore: decorator
@inline
export function slotOpenAnswers(slot: u32): u32 {
  return <u32>load<u8>(slot, AT_OPEN) & OPEN_MASK;
}

/** Returns true if a quorum of replicas may hold the slot's write, now or in the future. */
export function slotMayBeHeld(slot: u32): bool {
  const open = <u32>load<u8>(slot, AT_OPEN);
  return slotGot(slot) + (open & OPEN_MASK) + (open >> LOST_SHIFT) >= slotNeed(slot);
}

/**
 * Records that a request, or part of it, was refused on a link. Returns false if out of memory, in
 * which case the caller must fail the slot.
 */
export function slotRefused(slot: u32, link: u32): bool {
  return !slotHas(slot, SLOT_MULTI) || spoil(slot, link, REFUSED);
}

/**
 * Records that part of a request failed on a link, so that the link's final response does not count
 * either. Returns false if out of memory, in which case the caller must fail the slot.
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
 * Counts the links that hold the key that the links in the mask `refusers` refused. These are the
 * other links on which some part of the request was refused and no part failed.
 */
export function slotHolders(slot: u32, refusers: u32): u32 {
  const spoiled = attachmentFind(slotExtra(slot), ATTACHMENT_SPOILED);
  if (spoiled == 0) return 0;
  const body = attachmentBody(spoiled);
  return <u32>popcnt(load<u32>(body, REFUSED) & ~load<u32>(body, FAILED) & ~refusers);
}

/**
 * Counts the links that may hold part of a request without having acknowledged it, because their
 * responses were lost or because another part failed.
 */
export function slotLost(slot: u32): u32 {
  const spoiled = attachmentFind(slotExtra(slot), ATTACHMENT_SPOILED);
  const failed: u32 = spoiled == 0 ? 0 : <u32>popcnt(load<u32>(attachmentBody(spoiled), FAILED));
  return (<u32>load<u8>(slot, AT_OPEN) >> LOST_SHIFT) + failed;
}

/** Returns true if the slot needs every outstanding response in order to succeed. */
export function slotIsLost(slot: u32): bool {
  return slotGot(slot) + slotOpenAnswers(slot) <= slotNeed(slot);
}

/**
 * Returns the body of the slot's ATTACHMENT_SPOILED, and creates the attachment if necessary.
 * Returns 0 if out of memory.
 */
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
