// The kernel's side of dnode links (framing version 1). A link's outbox holds REQ frames with
// consecutive IDs. Responses arrive in request order, so the link's FIFO matches them to requests
// as it does in version 2. The host reads and writes the connection, and its own requests use IDs
// from the same sequence, between those of the kernel.

import { copyCalled } from "../../memory/bytes";
import { linkDown, linkOpen } from "../links/open-links";
import { LINK_FULL, LINK_ID, LINK_ID_DIGITS, LINK_OUT_LENGTH, LINK_OUTBOX, LINK_OVERFLOW, LINK_PENDING, LINK_UNSENT, LINK_DNODE, linkAddress, linkAnswered, linkAwaited, linkChanges, linkExpectAt, linkFlags, linkIsOpen, linkKnow } from "../links/links";
import { FAIL_LINK_DOWN } from "../links/frames";
import { outboxRoomAt } from "../links/outbox";
import { setLocal, setLocals, setRemotes } from "../coordinate/route";
import { slotFailed } from "../waiting/slots";
import { turns } from "../waiting/streams";
import { FIELDS_OF_REQUEST, DNODE_HEADER_BYTES, writeDnode } from "./dnode-frames";

/**
 * Number of pending requests at which a link is left to the host, which waits for each request that
 * it sends. Dynomite closes a connection that has more than 20,000 pending requests.
 */
const MOST_PENDING: u32 = 16_000;
/** Maximum number of digits in a request ID. */
const ID_DIGITS: u32 = 20;

/**
 * Opens the link to a Dynomite node in this datacenter. Returns the address of the link, or 0 if
 * there is not enough memory.
 */
export function dnodeOpen(link: u32): u32 {
  const at = linkOpen(link);
  if (at == 0) return 0;
  linkKnow(link, LINK_DNODE);
  dnodeNextId(link, 1);
  return at;
}

/** Closes the link to a Dynomite node after its connection was lost, and fails pending requests. */
export function dnodeClose(link: u32): void {
  if (linkIsOpen(link)) {
    const at = linkAddress(link);
    // Clear the flags first, so that the failure handlers send nothing more on this link.
    linkKnow(link, 0);
    while (load<u32>(at, LINK_PENDING) != 0) dnodeLost(link, at);
    linkDown(link);
  }
  linkKnow(link, LINK_DNODE);
}

/** Fails the oldest pending request of a link. */
function dnodeLost(link: u32, at: u32): void {
  const handle = linkAwaited(at);
  linkAnswered(at);
  slotFailed(handle, link, FAIL_LINK_DOWN);
}

/** Sets the ID of the next request that the kernel sends on a link. */
export function dnodeNextId(link: u32, id: u64): void {
  if (!linkIsOpen(link)) return;
  const at = linkAddress(link);
  let digits: u32 = 1;
  for (let rest = id; rest > 9; rest /= 10) digits++;
  for (let i = digits; i > 0; i--) {
    store<u8>(at + LINK_ID + i - 1, <u8>(48 + id % 10));
    id /= 10;
  }
  store<u32>(at, digits, LINK_ID_DIGITS);
}

/** Increments the link's request ID, which is stored as decimal digits. */
// @ts-ignore: decorator
@inline
function increaseId(at: u32): void {
  const digits = load<u32>(at, LINK_ID_DIGITS);
  const last = at + LINK_ID + digits - 1;
  const digit = load<u8>(last);
  if (digit != 57) store<u8>(last, digit + 1);
  else carryId(at, digits);
}

function carryId(at: u32, digits: u32): void {
  const first = at + LINK_ID;
  for (let i = digits; i > 0; i--) {
    const digit = load<u8>(first + i - 1);
    if (digit != 57) {
      store<u8>(first + i - 1, digit + 1);
      return;
    }
    store<u8>(first + i - 1, 48);
  }
  // All digits were nines, so the ID needs another digit. The maximum is never reached in practice.
  if (digits == ID_DIGITS) return;
  store<u8>(first, 49);
  store<u8>(first + digits, 48);
  store<u32>(at, digits + 1, LINK_ID_DIGITS);
}

// ---- The links of a replica set ----

/** Addresses of the open links of the replica set that gather() last examined. */
const gathered: usize = memory.data(32 * 4, 16);
/** Number of gathered links, or DNODE_NOT if the host must handle the replica set. */
let gatheredCount: u32 = 0;
/** Index of the gathered link that receives reads, and the event loop turn that chose it. */
let reader: u32 = 0;
let readerTurn: u32 = 0;
let gatheredSet: u32 = 0;
let gatheredChanges: u32 = 0;

/**
 * The host must coordinate the command. Either some other replica is not a Dynomite node in this
 * datacenter, or a replica lags so much that the host must wait for it.
 */
export const DNODE_NOT: u32 = 0xffffffff;
/** An outbox does not have enough free space. */
export const DNODE_NO_ROOM: u32 = 0xfffffffe;

/** Discards the gathered links. Called when the routing tables change. */
export function dnodeInit(): void {
  gatheredSet = 0;
  reader = 0;
  readerTurn = 0;
}

// @ts-ignore: decorator
@inline
function gatheredLink(index: u32): u32 {
  return load<u32>(gathered + (index << 2));
}

/**
 * Returns the number of other replicas in `set` that can accept a write of `length` bytes, or
 * DNODE_NOT or DNODE_NO_ROOM.
 */
export function dnodeWriters(set: u32, length: u32): u32 {
  if (set != gatheredSet || gatheredChanges != linkChanges) gather(set);
  const count = gatheredCount;
  if (count == DNODE_NOT) return DNODE_NOT;
  for (let i: u32 = 0; i < count; i++) {
    const room = roomFor(gatheredLink(i), length);
    if (room != 1) return room;
  }
  return count;
}

/**
 * Chooses another replica in `set` for a read of `length` bytes. Returns 1 if there is such a
 * replica, 0 if there is none, or DNODE_NOT or DNODE_NO_ROOM.
 *
 * All reads in one event loop turn go to the same replica, so that they are sent together. Each
 * turn chooses the replica with the fewest pending requests, and breaks ties round-robin.
 */
export function dnodeReaders(set: u32, length: u32): u32 {
  if (set != gatheredSet || gatheredChanges != linkChanges) gather(set);
  const count = gatheredCount;
  if (count == DNODE_NOT || count == 0) return count;
  if (reader >= count || readerTurn != turns) {
    reader = leastAsked(count);
    readerTurn = turns;
  }
  return roomFor(gatheredLink(reader), length);
}

function leastAsked(count: u32): u32 {
  let least: u32 = 0;
  let pending: u32 = u32.MAX_VALUE;
  for (let i: u32 = 1; i <= count; i++) {
    const next = (reader + i) % count;
    const its = load<u32>(gatheredLink(next), LINK_PENDING);
    if (its >= pending) continue;
    least = next;
    pending = its;
  }
  return least;
}

/** Returns 1 if the link can accept `length` bytes, otherwise DNODE_NOT or DNODE_NO_ROOM. */
// @ts-ignore: decorator
@inline
function roomFor(at: u32, length: u32): u32 {
  if (load<u32>(at, LINK_PENDING) >= MOST_PENDING) return DNODE_NOT;
  return outboxRoomAt(at, length + DNODE_HEADER_BYTES) ? 1 : DNODE_NO_ROOM;
}

function gather(set: u32): void {
  gatheredSet = set;
  gatheredChanges = linkChanges;
  gatheredCount = DNODE_NOT;
  if (setRemotes(set) != 0) return;
  const locals = setLocals(set);
  let count: u32 = 0;
  for (let i: u32 = 0; i < locals; i++) {
    const link = setLocal(set, i);
    const flags = linkFlags(link);
    if ((flags & (LINK_DNODE | LINK_OVERFLOW | LINK_FULL)) != LINK_DNODE) return;
    if (linkIsOpen(link)) store<u32>(gathered + (count++ << 2), linkAddress(link));
  }
  gatheredCount = count;
}

/**
 * Sends the `length` bytes of a write command on the links that dnodeWriters() counted. The slot
 * `handle` receives the responses. Returns the number of links.
 */
export function dnodeWrite(handle: u32, command: u32, length: u32): u32 {
  const count = gatheredCount;
  for (let i: u32 = 0; i < count; i++) send(gatheredLink(i), handle, command, length);
  return count;
}

/** Sends a read on the link that dnodeReaders() chose. */
// @ts-ignore: decorator
@inline
export function dnodeRead(handle: u32, command: u32, length: u32): void {
  send(gatheredLink(reader), handle, command, length);
}

function send(at: u32, handle: u32, command: u32, length: u32): void {
  linkExpectAt(at, handle);
  const before = load<u32>(at, LINK_OUT_LENGTH);
  const frame = load<u32>(at, LINK_OUTBOX) + before;
  const payload = writeDnode(frame, at + LINK_ID, load<u32>(at, LINK_ID_DIGITS), FIELDS_OF_REQUEST, length);
  copyCalled(payload, command, length);
  store<u32>(at, before + (payload - frame) + length, LINK_OUT_LENGTH);
  store<u32>(at, load<u32>(at, LINK_UNSENT) + 1, LINK_UNSENT);
  increaseId(at);
}
