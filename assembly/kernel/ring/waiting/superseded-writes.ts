// Handles a refused write whose key the same connection has written again since. The refused write
// is not resent, because a new stamp would order it after the later write. Instead, its slot
// follows the later write's slot: it waits for that slot as for a child, and shares its outcome.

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

// Results of slotFollow().
/** No later write on this connection has the same key, other than writes that failed. */
export const FOLLOWS_NONE: u32 = 0;
/** The slot now waits for the later write, or that write has already succeeded. */
export const FOLLOWS: u32 = 1;
export const FOLLOWS_NO_MEMORY: u32 = 2;

/** The FOLLOWER attachments of decided slots whose followers have not been notified yet. */
let untold: u32 = 0;
let isTelling: bool = false;

export function followInit(): void {
  untold = 0;
  isTelling = false;
}

/**
 * Returns true if no later command on the connection can have written the keys of a client's slot,
 * given that the slot follows no other slot. The host runs none of a connection's commands until
 * earlier replies have been sent, so only writes at DC_ONE, which have no slot, can go unnoticed.
 */
export function slotIsLast(slot: u32): bool {
  const connection = slotConnection(slot);
  if (connection == 0) return false;
  if (load<u32>(connection, CONNECTION_END) == slotEnd(slot)) return true;
  return <u32>load<u8>(connection, CONNECTION_WRITE_LEVEL) != LEVEL_ONE;
}

/**
 * Makes the slot `waiting` wait for the last write to the key with `mark` that comes after the
 * client's slot `root`, if there is such a write. `waiting` is `root` or a child of `root`. Returns
 * a FOLLOWS constant.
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
  // The later write is decided but not yet released, so it has already superseded this write.
  if (slotState(later) != STATE_OPEN) return FOLLOWS;
  const follower = attachmentTake(ATTACHMENT_FOLLOWER, 8);
  if (follower == 0) return FOLLOWS_NO_MEMORY;
  store<u32>(attachmentBody(follower), waiting);
  slotAttach(later, follower);
  slotAddChild(slotOf(waiting));
  return FOLLOWS;
}

/**
 * Passes the outcome of a decided slot to its followers. Followers can have followers of their own.
 * They are notified in a loop rather than recursively, because a client can make the chain
 * arbitrarily long.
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
