// Opens slots, counts their responses and decides their outcome. A slot is a request that is
// waiting for responses from other nodes. It is decided when it has enough acknowledgements, or can
// no longer get them.
//
// A connection's slots are released in command order, together with their replies, which are
// already in the connection's stream. Releasing a slot frees it. A late response finds a different
// generation under the slot's number and is ignored.

import { CONNECTION_FIRST_SLOT, CONNECTION_LAST_SLOT } from "../../connection";
import { ordersWrites } from "../../ring-format";
import { repairEmpty } from "../replica/answers";
import {
  ATTACHMENT_REPLY,
  ATTACHMENT_REQUEST,
  ATTACHMENT_STALE,
  attachmentBody,
  attachmentFind,
  attachmentTake,
  isAttachment,
  requestTicket,
} from "./attachments";
import { slotBackdate } from "./deadlines";
import { queueEvent } from "./events";
import { incrementCounter, REQUESTS_RETRIED, SLOTS_FAILED, SLOTS_OPENED } from "../counters";
import { tellFollowers } from "./superseded-writes";
import { FAIL_FENCED, FAIL_INTERNAL, FAIL_LINK_DOWN, FAIL_NO_DISK, FAIL_NO_MEMORY } from "../links/frames";
import { maxPending, NO_SLOT } from "../limits";
import { decideReply, failReply } from "./reply-replacement";
import {
  AT_BEGIN,
  AT_CHILDREN,
  AT_CONNECTION,
  AT_END,
  AT_EXTRA,
  AT_GOT,
  AT_NEED,
  AT_NEXT,
  AT_OPEN,
  AT_WORD,
  capacity,
  COMMAND_SHIFT,
  freeCount,
  GENERATION_MASK,
  GENERATION_SHIFT,
  INDEX_MASK,
  KIND_BITS,
  KIND_CHILD,
  KIND_CLIENT,
  KIND_HOST,
  makeSlotRoom,
  openSlotOf,
  PART,
  PLAIN_MASK,
  REPLICAS_SHIFT,
  RESERVE,
  SLOT_CAREFUL,
  SLOT_FAILED,
  SLOT_HOLDS,
  SLOT_SELF,
  SLOT_STALE,
  SLOT_UNSEALED,
  SLOT_WRITE,
  slotAddChild,
  slotAsksOne,
  slotAt,
  slotAttach,
  slotClear,
  slotConnection,
  slotExtra,
  slotFree,
  slotGot,
  slotHas,
  slotKind,
  slotNeed,
  slotOf,
  slotParent,
  slotReplicas,
  slotSet,
  slotSetState,
  slotState,
  slotTake,
  sweepIsDue,
  STATE_BITS,
  STATE_DECIDED,
  STATE_OPEN,
  STATE_RETRY,
} from "./slot";
import { slotSendAgain } from "./stale-writes";
import { markReady } from "./streams";
import { sweepHandles } from "./sweep";
import { isSpoiled, noteLost, notePartFailed, slotOpenAnswers } from "./lost-answers";

// @ts-ignore: decorator
@inline
function take(word: u32, need: u32): u32 {
  if (sweepIsDue()) sweepHandles();
  return slotTake(word, need);
}

/**
 * Opens a slot for a client's command, whose reply occupies [begin, end) of the connection's
 * stream. The slot succeeds after `need` acknowledgements from other nodes. `replicas` and
 * `command` are used to build its error or reply, and `flags` are SLOT_ flags. Returns NO_SLOT if
 * too many slots are open.
 */
// @ts-ignore: decorator
@inline
export function slotOpenFor(
  connection: u32,
  begin: u32,
  end: u32,
  need: u32,
  replicas: u32,
  command: u32,
  flags: u32,
): u32 {
  const handle = take(STATE_OPEN | (replicas << REPLICAS_SHIFT) | (command << COMMAND_SHIFT) | flags, need);
  if (handle == NO_SLOT) return NO_SLOT;
  const slot = slotAt(handle & INDEX_MASK);
  store<u32>(slot, connection, AT_CONNECTION);
  store<u32>(slot, begin, AT_BEGIN);
  store<u32>(slot, end, AT_END);
  store<u32>(slot, NO_SLOT, AT_NEXT);
  const last = load<u32>(connection, CONNECTION_LAST_SLOT);
  if (last == NO_SLOT) store<u32>(connection, handle, CONNECTION_FIRST_SLOT);
  else store<u32>(slotAt(last & INDEX_MASK), handle, AT_NEXT);
  store<u32>(connection, handle, CONNECTION_LAST_SLOT);
  incrementCounter(SLOTS_OPENED, 1);
  return handle;
}

/**
 * Returns true if a slot can be opened for a client. Host slots and child slots may exceed the
 * limit.
 */
// @ts-ignore: decorator
@inline
export function slotsHaveRoom(): bool {
  return capacity - freeCount < maxPending && (freeCount > RESERVE || makeSlotRoom());
}

/** Records the number of links on which the slot's request was sent. */
// @ts-ignore: decorator
@inline
export function slotExpects(handle: u32, links: u32): void {
  store<u8>(slotAt(handle & INDEX_MASK), <u8>links, AT_OPEN);
}

/** Records that the slot's request was sent on one more link. */
export function slotAsked(handle: u32): void {
  const slot = slotOf(handle);
  if (slot != 0) store<u8>(slot, load<u8>(slot, AT_OPEN) + 1, AT_OPEN);
}

/**
 * Opens a slot for a request of the host. The slot succeeds after `need` acknowledgements, and
 * `tag` is returned in its event. `age` is the time that the request has already waited, in ms.
 * `holds` sets SLOT_HOLDS. Returns NO_SLOT if too many slots are open.
 */
export function slotOpen(tag: u32, need: u32, age: u32, holds: bool): u32 {
  const handle = take(STATE_OPEN | KIND_HOST | SLOT_UNSEALED | (holds ? SLOT_HOLDS : 0), need);
  if (handle == NO_SLOT) return NO_SLOT;
  const slot = slotOf(handle);
  store<u32>(slot, 0, AT_CONNECTION);
  store<u32>(slot, tag, AT_BEGIN);
  slotBackdate(slot, age);
  incrementCounter(SLOTS_OPENED, 1);
  return handle;
}

/**
 * Records that all requests of a host slot or child slot have been sent. From now on, the slot
 * fails if the outstanding responses are not enough.
 */
export function slotSeal(handle: u32): void {
  const slot = openSlotOf(handle);
  if (slot == 0) return;
  slotClear(slot, SLOT_UNSEALED);
  slotCheck(slot);
}

/**
 * Opens a child of an open slot. The parent is not decided until the child is. This call can move
 * slots in memory. Returns NO_SLOT if too many slots are open.
 */
export function slotOpenChild(parent: u32, need: u32): u32 {
  const handle = take(STATE_OPEN | KIND_CHILD | SLOT_WRITE | SLOT_UNSEALED, need);
  if (handle == NO_SLOT) return NO_SLOT;
  const slot = slotOf(handle);
  store<u32>(slot, 0, AT_CONNECTION);
  store<u32>(slot, parent, AT_BEGIN);
  slotAddChild(slotOf(parent));
  incrementCounter(SLOTS_OPENED, 1);
  return handle;
}

/**
 * Opens a child that sends no requests and only holds further children on behalf of its parent.
 * This is needed when a slot has more children than it can count.
 */
export function slotOpenCarrier(parent: u32): u32 {
  const handle = slotOpenChild(parent, 0);
  if (handle != NO_SLOT) slotClear(slotOf(handle), SLOT_UNSEALED);
  return handle;
}

// ---- Responses ----

/**
 * The fast path for acknowledgements on a link. Processes up to `count` handles in the link's FIFO,
 * starting at `head`, and stops at the first one that needs slotAcked(). Returns the number
 * processed.
 */
export function slotsAcked(fifo: u32, mask: u32, head: u32, count: u32): u32 {
  for (let i: u32 = 0; i < count; i++) {
    const handle = load<u32>(fifo + (((head + i) & mask) << 2));
    const index = handle & INDEX_MASK;
    if (handle == NO_SLOT || index >= capacity) continue;
    const slot = slotAt(index);
    const expected = ((handle >> GENERATION_SHIFT) & GENERATION_MASK) | STATE_OPEN;
    const differs = (load<u32>(slot, AT_WORD) ^ expected) & PLAIN_MASK;
    if (differs != 0) {
      // Skip slots that are already decided or freed.
      if (differs & ~SLOT_CAREFUL) continue;
      return i;
    }
    // Add one acknowledgement and subtract one outstanding response in a single update.
    const counts = load<u32>(slot, AT_NEED) - (1 << 16) + (1 << 8);
    store<u32>(slot, counts, AT_NEED);
    if (((counts >> 8) & 0xff) != (counts & 0xff)) continue;
    // A sealed client slot without attachments or children only needs its state changed.
    const isPlain = !isAttachment(load<u32>(slot, AT_EXTRA)) && counts >> 24 == 0 && (load<u32>(slot, AT_WORD) & (KIND_BITS | SLOT_UNSEALED)) == 0;
    if (isPlain) slotDecided(slot);
    else slotCheck(slot);
  }
  return count;
}

/** Handles the acknowledgement of a request on a link. */
export function slotAcked(handle: u32, link: u32): void {
  const slot = openSlotOf(handle);
  // Ignore acknowledgements of parts. Only the request's last frame on a link counts.
  if (slot == 0 || (handle & PART) != 0) return;
  const isRead = !slotHas(slot, SLOT_WRITE | SLOT_SELF) && slotKind(slot) == KIND_CLIENT;
  if (isRead) {
    store<u8>(slot, load<u8>(slot, AT_CHILDREN) | (<u8>1 << <u8>(link & 7)), AT_CHILDREN);
    repairEmpty(slot, link);
  }
  slotAnswered(slot, link, true);
}

/**
 * Records a link's final response to a slot, and decides the slot if possible. `acknowledged` is
 * true if the response counts as an acknowledgement.
 */
export function slotAnswered(slot: u32, link: u32, acknowledged: bool): void {
  store<u8>(slot, load<u8>(slot, AT_OPEN) - 1, AT_OPEN);
  if (acknowledged && !isSpoiled(slot, link)) store<u8>(slot, load<u8>(slot, AT_GOT) + 1, AT_GOT);
  slotCheck(slot);
}

/** Handles the failure of a request on a link. `code` is a FAIL_ constant from frames.ts. */
export function slotFailed(handle: u32, link: u32, code: u32): void {
  const slot = openSlotOf(handle);
  if (slot == 0) return;
  const isFull = code == FAIL_NO_MEMORY || code == FAIL_NO_DISK;
  if (isFull && ordersWrites && slotKind(slot) == KIND_CLIENT && slotReplicas(slot) == 1) {
    // The only replica has refused the write, so its outcome is known.
    slotFailClient(slot, code);
    return;
  }
  if (code == FAIL_LINK_DOWN || code == FAIL_INTERNAL || code == FAIL_FENCED) noteLost(slot);
  if (!(handle & PART)) {
    slotAnswered(slot, link, false);
    return;
  }
  if (!notePartFailed(slot, link)) slotFail(slot);
}

// ---- Decisions ----

/** Decides an open slot if it has enough acknowledgements or can no longer get them. */
export function slotCheck(slot: u32): void {
  const word = load<u32>(slot, AT_WORD);
  const need = slotNeed(slot);
  const got = slotGot(slot);
  const kind = word & KIND_BITS;
  if ((word & STATE_BITS) != STATE_OPEN || word & SLOT_UNSEALED) return;
  // If a write was resent, its children determine the outcome.
  if (!(word & SLOT_STALE) || kind == KIND_HOST) {
    if (got + slotOpenAnswers(slot) < need) {
      if (attachmentFind(slotExtra(slot), ATTACHMENT_STALE) != 0) slotSendAgain(slot);
      else slotFail(slot);
      return;
    }
    if (got < need) return;
  }
  if (kind == KIND_CLIENT) {
    // Wait for the children. A remote read has none, and uses this field for a mask of links.
    if ((word & (SLOT_WRITE | SLOT_SELF)) != 0 && load<u8>(slot, AT_CHILDREN) != 0) return;
    decideReply(slot);
    slotDecided(slot);
    tellFollowers(slot, true);
    return;
  }
  if (load<u8>(slot, AT_CHILDREN) != 0) return;
  if (kind == KIND_HOST) {
    slotSetState(slot, STATE_DECIDED);
    queueEvent(slot);
    return;
  }
  const parent = openSlotOf(slotParent(slot));
  slotFree(slot);
  if (parent != 0) slotChildDone(parent);
}

/** Handles the success of a child of an open slot, or of a later write that the slot follows. */
export function slotChildDone(slot: u32): void {
  store<u8>(slot, load<u8>(slot, AT_CHILDREN) - 1, AT_CHILDREN);
  slotCheck(slot);
}

/**
 * Fails an open slot that cannot get enough acknowledgements. A read that was sent to only one
 * replica is retried by the host instead.
 */
export function slotFail(slot: u32): void {
  const kind = slotKind(slot);
  if (kind == KIND_CLIENT) {
    if (slotAsksOne(slot)) {
      incrementCounter(SLOTS_FAILED, 1);
      slotRetry(slot);
    } else {
      slotFailClient(slot);
    }
    return;
  }
  if (kind == KIND_HOST) {
    slotSetState(slot, STATE_DECIDED);
    queueEvent(slot);
    return;
  }
  const parent = openSlotOf(slotParent(slot));
  slotFree(slot);
  if (parent != 0) slotFail(parent);
}

/** Fails a client's slot that is open or being retried, and replaces its reply with the error. */
export function slotFailClient(slot: u32, refusal: u32 = 0): void {
  incrementCounter(SLOTS_FAILED, 1);
  failReply(slot, refusal);
  slotSet(slot, SLOT_FAILED);
  slotDecided(slot);
  tellFollowers(slot, false);
}

/** Passes a slot's request to the host for a retry. */
export function slotRetry(slot: u32): void {
  incrementCounter(REQUESTS_RETRIED, 1);
  slotSetState(slot, STATE_RETRY);
  queueEvent(slot);
}

/**
 * Completes the retry with the given ticket. `bytes` is the new reply. If `length` is 0, the
 * original reply is used. The call has no effect if the client has disconnected or the slot has
 * expired.
 */
export function slotFulfil(handle: u32, ticket: u32, bytes: u32, length: u32): void {
  const slot = slotOf(handle);
  if (slot == 0 || slotState(slot) != STATE_RETRY) return;
  if (requestTicket(attachmentFind(slotExtra(slot), ATTACHMENT_REQUEST)) != ticket) return;
  if (length != 0) {
    const reply = attachmentTake(ATTACHMENT_REPLY, length);
    if (reply == 0) {
      failReply(slot);
    } else {
      memory.copy(attachmentBody(reply), bytes, length);
      slotAttach(slot, reply);
    }
  }
  slotDecided(slot);
}

// @ts-ignore: decorator
@inline
export function slotDecided(slot: u32): void {
  slotSetState(slot, STATE_DECIDED);
  markReady(slotConnection(slot));
}
