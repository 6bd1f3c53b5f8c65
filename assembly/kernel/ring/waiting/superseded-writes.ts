// Refused writes and the later ones of the same connection. A key that a later one writes too is
// not sent again: a new stamp would put it behind that one. The slot waits for the later one as for
// a child, and is decided with it.

import { CONNECTION_END, CONNECTION_WRITE_LEVEL } from "../../connection";
import {
  ATTACHMENT_FOLLOWER,
  attachmentBody,
  attachmentFind,
  attachmentFree,
  attachmentNext,
  attachmentSetNext,
  attachmentTake,
} from "./attachments";
import { LEVEL_ONE } from "../coordinate/levels";
import { NO_SLOT } from "../limits";
import { slotHasKey } from "./marks";
import {
  AT_NEXT,
  INDEX_MASK,
  openSlotOf,
  SLOT_FAILED,
  SLOT_WRITE,
  slotAddChild,
  slotAt,
  slotAttach,
  slotConnection,
  slotDetach,
  slotEnd,
  slotExtra,
  slotHas,
  slotOf,
  slotState,
  STATE_OPEN,
} from "./slot";
import { slotChildDone, slotFail } from "./slots";

// What slotFollow() has found.
/** No later write of this connection has the key, or may hold it. */
export const FOLLOWS_NONE: u32 = 0;
/** The slot has one child more, or nothing is left to do for the key. */
export const FOLLOWS: u32 = 1;
export const FOLLOWS_NO_MEMORY: u32 = 2;

/** FOLLOWER attachments of slots that were decided, whose followers have not been told. */
let untold: u32 = 0;
let isTelling: bool = false;

export function followInit(): void {
  untold = 0;
  isTelling = false;
}

/**
 * Whether nothing that a client's slot has behind it on its connection can have written its keys,
 * when it follows nothing. The host runs nothing of a connection before its replies have left; a
 * write at DC_ONE has no slot.
 */
export function slotIsLast(slot: u32): bool {
  const connection = slotConnection(slot);
  if (connection == 0) return false;
  if (load<u32>(connection, CONNECTION_END) == slotEnd(slot)) return true;
  return <u32>load<u8>(connection, CONNECTION_WRITE_LEVEL) != LEVEL_ONE;
}

/**
 * Has the slot `waiting` wait for the last write of a key (by its mark) behind the client's slot
 * `root`, if there is any: `waiting` is that slot, or a child of it. Returns a FOLLOWS_.
 */
export function slotFollow(root: u32, waiting: u32, mark: u32): u32 {
  let later: u32 = 0;
  let next = load<u32>(root, AT_NEXT);
  while (next != NO_SLOT) {
    const other = slotAt(next & INDEX_MASK);
    if (slotHas(other, SLOT_WRITE) && !slotHas(other, SLOT_FAILED) && slotHasKey(other, mark)) later = other;
    next = load<u32>(other, AT_NEXT);
  }
  if (later == 0) return FOLLOWS_NONE;
  // It was decided, but not released: the key is held, and this one is before it.
  if (slotState(later) != STATE_OPEN) return FOLLOWS;
  const follower = attachmentTake(ATTACHMENT_FOLLOWER, 8);
  if (follower == 0) return FOLLOWS_NO_MEMORY;
  store<u32>(attachmentBody(follower), waiting);
  slotAttach(later, follower);
  slotAddChild(slotOf(waiting));
  return FOLLOWS;
}

/**
 * Decides what follows a slot that was decided. Those may have followers of their own, and so on:
 * they are told one after the other and not within each other, because a client can make such a
 * chain as long as it likes.
 */
export function tellFollowers(slot: u32, well: bool): void {
  while (true) {
    const follower = attachmentFind(slotExtra(slot), ATTACHMENT_FOLLOWER);
    if (follower == 0) break;
    slotDetach(slot, follower);
    store<u32>(attachmentBody(follower), well ? 1 : 0, 4);
    attachmentSetNext(follower, untold);
    untold = follower;
  }
  if (isTelling) return;
  isTelling = true;
  while (untold != 0) {
    const follower = untold;
    untold = attachmentNext(follower);
    const waiting = openSlotOf(load<u32>(attachmentBody(follower)));
    const isWell = load<u32>(attachmentBody(follower), 4) != 0;
    attachmentFree(follower);
    if (waiting == 0) continue;
    if (isWell) slotChildDone(waiting);
    else slotFail(waiting);
  }
  isTelling = false;
}
