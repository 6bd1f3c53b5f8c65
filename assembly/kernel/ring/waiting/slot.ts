// Layout and allocation of slots. A slot is a request that waits for answers from other nodes
// (slots.ts).
//
//    0 u32 connection, or 0 (free slot: the next free slot)
//    4 u32 stream position at which the reply starts (host slot: its tag; child: its parent)
//    8 u32 stream position at which the reply ends
//   12 u32 next slot of the connection (host slot: the next event)
//   16 u32 time when the slot was opened, in 1/64 ms
//   20 u8 need: acknowledgements required   21 u8 got: acknowledgements received
//   22 u8 open: outstanding answers (5 bits), and links lost before they answered (3 bits,
//      saturating at 7)
//   23 u8 undecided children (read from other replicas: links, modulo 8, that have no record)
//   24 u32 first attachment (even), or the mark of the key that is written (odd)
//   28 u32 generation (10 bits) | configured replicas (5) | command (5) | state (2) | kind (2)
//      | SLOT_ flags (8)
//
// The FIFO of a link holds handles: slot number (20 bits) | generation (10) | PART (1). Free slots
// are reused in the order in which they were freed, and RESERVE slots are always free. A generation
// therefore repeats after RESERVE × 1023 other allocations at the earliest. A link may leave a
// request unanswered for longer, so sweep.ts clears stale handles before then.

import { freePages, PAGE_BYTES, takePages } from "../../memory/pages";
import {
  ATTACHMENT_REQUEST,
  attachmentFind,
  attachmentNext,
  attachmentSetNext,
  attachmentsFree,
  isAttachment,
  requestEventLink,
} from "./attachments";
import { clock, NO_SLOT } from "../limits";

/** The command is a write. Its failure does not mean that nothing was written. */
export const SLOT_WRITE: u32 = 1 << 24;
/** This node's own answer counts. */
export const SLOT_SELF: u32 = 1 << 25;
/** A quorum must hold the newest version before the reply is sent. */
export const SLOT_SAFE: u32 = 1 << 26;
/**
 * Host slot: a replica that rejects the write for a newer version counts as an acknowledgement,
 * because it holds at least what was sent. Child: the slot carries a later write by this node
 * instead of its parent's write.
 */
export const SLOT_HOLDS: u32 = SLOT_SAFE;
/** The command has several keys. Only the last of its frames on each link counts. */
export const SLOT_MULTI: u32 = 1 << 27;
/** Acknowledgements need the slow path, so slotsAcked() leaves them to slotAcked(). */
export const SLOT_CAREFUL: u32 = 1 << 28;
/**
 * Host slot: a replica has answered STALE. Other slots: the rejected writes have been resent in
 * child slots.
 */
export const SLOT_STALE: u32 = 1 << 29;
/** An event for this slot is queued for the host. */
export const SLOT_QUEUED: u32 = 1 << 30;
/** Host or child slot: not all of its requests have been sent yet. */
export const SLOT_UNSEALED: u32 = 1 << 31;
/** Decided client slot: the request failed. */
export const SLOT_FAILED: u32 = SLOT_UNSEALED;

export const STATE_BITS: u32 = 3 << 20;
export const STATE_FREE: u32 = 0;
/** Not decided. */
export const STATE_OPEN: u32 = 1 << 20;
/** Decided, and waiting for the connection's earlier slots. */
export const STATE_DECIDED: u32 = 2 << 20;
/** The host is retrying the request. */
export const STATE_RETRY: u32 = 3 << 20;

export const KIND_BITS: u32 = 3 << 22;
export const KIND_CLIENT: u32 = 0;
export const KIND_HOST: u32 = 1 << 22;
/** A child resends a rejected write with a new stamp. Its parent waits for it. */
export const KIND_CHILD: u32 = 2 << 22;

/** In a handle: more frames of the same command follow on this link. */
export const PART: u32 = 1 << 30;

/** Maximum number of children of a slot. */
export const MOST_CHILDREN: u32 = 255;

const SLOT_BYTES: u32 = 32;
export const AT_CONNECTION: u32 = 0;
export const AT_BEGIN: u32 = 4;
export const AT_END: u32 = 8;
export const AT_NEXT: u32 = 12;
export const AT_OPENED: u32 = 16;
export const AT_NEED: u32 = 20;
export const AT_GOT: u32 = 21;
export const AT_OPEN: u32 = 22;
export const AT_CHILDREN: u32 = 23;
export const AT_EXTRA: u32 = 24;
export const AT_WORD: u32 = 28;
export const REPLICAS_SHIFT: u32 = 10;
export const COMMAND_SHIFT: u32 = 15;
export const FIVE_BITS: u32 = 31;

/** Bit fields of the byte at AT_OPEN. */
export const OPEN_MASK: u32 = 31;
export const LOST_SHIFT: u32 = 5;
export const MOST_LOST: u32 = 7;

export const INDEX_MASK: u32 = 0xfffff;
export const GENERATION_SHIFT: u32 = 20;
export const GENERATION_MASK: u32 = 0x3ff;
/** The bits that must have their expected values for the fast path of slotAcked(). */
export const PLAIN_MASK: u32 = GENERATION_MASK | STATE_BITS | SLOT_CAREFUL;
const MAX_SLOTS: u32 = 1 << 20;
/** Slots that are always free. */
export const RESERVE: u32 = 1024;
/**
 * Number of slot allocations between two sweeps: half the number after which a generation can
 * repeat.
 */
const TAKEN_BETWEEN_SWEEPS: u32 = (RESERVE * GENERATION_MASK) >> 1;

let slots: u32 = 0;
export let capacity: u32 = 0;
let freeFirst: u32 = 0;
let freeLast: u32 = 0;
export let freeCount: u32 = 0;
/** Number of slot allocations until the next sweep. */
let untilSweep: u32 = TAKEN_BETWEEN_SWEEPS;

export function slotsInit(): void {
  slots = 0;
  capacity = 0;
  freeCount = 0;
  untilSweep = TAKEN_BETWEEN_SWEEPS;
}

/** Allocates the first slots if necessary. Returns false at the memory ceiling. */
export function slotsReady(): bool {
  return capacity != 0 || grow(PAGE_BYTES / SLOT_BYTES);
}

/** Returns the number of slots in use. */
export function slotsPending(): u32 {
  return capacity - freeCount;
}
export function slotsCapacity(): u32 {
  return capacity;
}

// ---- Memory ----

// @ts-ignore: decorator
@inline
function pagesOf(count: u32): u32 {
  return (count * SLOT_BYTES + PAGE_BYTES - 1) >> 16;
}

function grow(count: u32): bool {
  if (count > MAX_SLOTS) return false;
  const larger = takePages(pagesOf(count), 1);
  if (larger == 0) return false;
  if (slots != 0) {
    memory.copy(larger, slots, capacity * SLOT_BYTES);
    freePages(slots, pagesOf(capacity));
  }
  memory.fill(larger + capacity * SLOT_BYTES, 0, (count - capacity) * SLOT_BYTES);
  slots = larger;
  const first = capacity;
  capacity = count;
  for (let index = first; index < count; index++) putFree(index);
  return true;
}

// @ts-ignore: decorator
@inline
function putFree(index: u32): void {
  if (freeCount == 0) freeFirst = index;
  else store<u32>(slotAt(freeLast), index);
  freeLast = index;
  freeCount++;
}

/**
 * Allocates a slot and returns its handle, or NO_SLOT if too many are in use. `word` is the word at
 * offset 28, without the generation.
 */
// @ts-ignore: decorator
@inline
export function slotTake(word: u32, need: u32): u32 {
  if (freeCount <= RESERVE && !makeSlotRoom()) return NO_SLOT;
  const index = freeFirst;
  const slot = slotAt(index);
  freeFirst = load<u32>(slot);
  freeCount--;
  const generation = load<u32>(slot, AT_WORD) & GENERATION_MASK;
  store<u32>(slot, clock, AT_OPENED);
  store<u32>(slot, need, AT_NEED);
  store<u32>(slot, 0, AT_EXTRA);
  store<u32>(slot, word | generation, AT_WORD);
  return index | (generation << GENERATION_SHIFT);
}

export function makeSlotRoom(): bool {
  grow(capacity << 1);
  return freeCount > RESERVE;
}

/**
 * Returns true if stored handles are due to be swept (sweep.ts). Must be called before each
 * slotTake().
 */
// @ts-ignore: decorator
@inline
export function sweepIsDue(): bool {
  if (--untilSweep != 0) return false;
  untilSweep = TAKEN_BETWEEN_SWEEPS;
  return true;
}

/** Frees a slot, which invalidates its handles. */
export function slotFree(slot: u32): void {
  const word = load<u32>(slot, AT_WORD);
  const next = (word + 1) & GENERATION_MASK;
  // A slot in the event queue is released when its event is taken.
  store<u32>(slot, next | (word & (SLOT_QUEUED | KIND_BITS)), AT_WORD);
  if (word & SLOT_QUEUED) return;
  dropAttachments(slot);
  putFree(slotNumber(slot));
}

/** Releases a freed slot once its event has been taken from the queue. */
export function slotDropQueued(slot: u32): void {
  dropAttachments(slot);
  putFree(slotNumber(slot));
}

function dropAttachments(slot: u32): void {
  const extra = load<u32>(slot, AT_EXTRA);
  if (isAttachment(extra)) attachmentsFree(extra);
}

// ---- One slot ----

/** Returns the address of a handle's slot, or 0 if the slot has been freed. */
// @ts-ignore: decorator
@inline
export function slotOf(handle: u32): u32 {
  const index = handle & INDEX_MASK;
  if (index >= capacity || handle == NO_SLOT) return 0;
  const slot = slotAt(index);
  const word = load<u32>(slot, AT_WORD);
  const generation = (handle >> GENERATION_SHIFT) & GENERATION_MASK;
  return (word & GENERATION_MASK) == generation && (word & STATE_BITS) != STATE_FREE ? slot : 0;
}

/** Like slotOf(), but also returns 0 if the slot is decided or has been handed to the host. */
// @ts-ignore: decorator
@inline
export function openSlotOf(handle: u32): u32 {
  const slot = slotOf(handle);
  return slot != 0 && (load<u32>(slot, AT_WORD) & STATE_BITS) == STATE_OPEN ? slot : 0;
}

/** Returns the handle of a slot that is in use. */
export function handleOf(slot: u32): u32 {
  return slotNumber(slot) | ((load<u32>(slot, AT_WORD) & GENERATION_MASK) << GENERATION_SHIFT);
}

/** Returns a slot's number. Unlike its address, the number stays valid when the array grows. */
// @ts-ignore: decorator
@inline
export function slotNumber(slot: u32): u32 {
  return (slot - slots) / SLOT_BYTES;
}
// @ts-ignore: decorator
@inline
export function slotAt(number: u32): u32 {
  return slots + number * SLOT_BYTES;
}

// @ts-ignore: decorator
@inline
export function slotState(slot: u32): u32 {
  return load<u32>(slot, AT_WORD) & STATE_BITS;
}
// @ts-ignore: decorator
@inline
export function slotKind(slot: u32): u32 {
  return load<u32>(slot, AT_WORD) & KIND_BITS;
}
// @ts-ignore: decorator
@inline
export function slotHas(slot: u32, flag: u32): bool {
  return (load<u32>(slot, AT_WORD) & flag) != 0;
}
// @ts-ignore: decorator
@inline
export function slotSet(slot: u32, flag: u32): void {
  store<u32>(slot, load<u32>(slot, AT_WORD) | flag, AT_WORD);
}
// @ts-ignore: decorator
@inline
export function slotClear(slot: u32, flag: u32): void {
  store<u32>(slot, load<u32>(slot, AT_WORD) & ~flag, AT_WORD);
}
// @ts-ignore: decorator
@inline
export function slotSetState(slot: u32, state: u32): void {
  store<u32>(slot, (load<u32>(slot, AT_WORD) & ~STATE_BITS) | state, AT_WORD);
}
// @ts-ignore: decorator
@inline
export function slotCommand(slot: u32): u32 {
  return (load<u32>(slot, AT_WORD) >> COMMAND_SHIFT) & FIVE_BITS;
}
/** Returns the configured number of replicas for the slot's request. */
// @ts-ignore: decorator
@inline
export function slotReplicas(slot: u32): u32 {
  return (load<u32>(slot, AT_WORD) >> REPLICAS_SHIFT) & FIVE_BITS;
}
// @ts-ignore: decorator
@inline
export function slotConnection(slot: u32): u32 {
  return load<u32>(slot, AT_CONNECTION);
}
// @ts-ignore: decorator
@inline
export function slotBegin(slot: u32): u32 {
  return load<u32>(slot, AT_BEGIN);
}
// @ts-ignore: decorator
@inline
export function slotEnd(slot: u32): u32 {
  return load<u32>(slot, AT_END);
}
/** Returns the tag of a host slot. */
// @ts-ignore: decorator
@inline
export function slotTag(slot: u32): u32 {
  return load<u32>(slot, AT_BEGIN);
}
/** Returns the parent of a child slot. */
// @ts-ignore: decorator
@inline
export function slotParent(slot: u32): u32 {
  return load<u32>(slot, AT_BEGIN);
}
/** Returns the address of the slot's link to the next event in the queue. See events.ts. */
// @ts-ignore: decorator
@inline
export function slotEventLink(slot: u32): u32 {
  return slotKind(slot) == KIND_HOST ? slot + AT_NEXT : requestEventLink(attachmentFind(slotExtra(slot), ATTACHMENT_REQUEST));
}
// @ts-ignore: decorator
@inline
export function slotNeed(slot: u32): u32 {
  return load<u8>(slot, AT_NEED);
}
// @ts-ignore: decorator
@inline
export function slotGot(slot: u32): u32 {
  return load<u8>(slot, AT_GOT);
}
// @ts-ignore: decorator
@inline
export function slotExtra(slot: u32): u32 {
  return load<u32>(slot, AT_EXTRA);
}
/** For a read from other replicas, returns the links (modulo 8) that have no record of the key. */
// @ts-ignore: decorator
@inline
export function slotEmptyLinks(slot: u32): u32 {
  return load<u8>(slot, AT_CHILDREN);
}

/**
 * Returns true if a slot is a client read that was sent to only one other replica, so that the host
 * can ask more replicas.
 */
export function slotAsksOne(slot: u32): bool {
  if (slotKind(slot) != KIND_CLIENT || slotHas(slot, SLOT_WRITE | SLOT_SAFE)) return false;
  return attachmentFind(slotExtra(slot), ATTACHMENT_REQUEST) != 0;
}

// @ts-ignore: decorator
@inline
export function slotChildren(slot: u32): u32 {
  return load<u8>(slot, AT_CHILDREN);
}
/** Counts another child. The limit is MOST_CHILDREN. */
export function slotAddChild(slot: u32): void {
  store<u8>(slot, load<u8>(slot, AT_CHILDREN) + 1, AT_CHILDREN);
}

/** Adds an attachment to the front of a slot's list. */
export function slotAttach(slot: u32, attachment: u32): void {
  attachmentSetNext(attachment, slotExtra(slot));
  store<u32>(slot, attachment, AT_EXTRA);
}

/** Removes an attachment from a slot's list. */
export function slotDetach(slot: u32, attachment: u32): void {
  const next = attachmentNext(attachment);
  let at = slotExtra(slot);
  if (at == attachment) {
    store<u32>(slot, next, AT_EXTRA);
    return;
  }
  while (attachmentNext(at) != attachment) at = attachmentNext(at);
  attachmentSetNext(at, next);
}
