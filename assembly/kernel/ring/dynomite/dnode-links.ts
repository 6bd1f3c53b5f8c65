// Links of framing version 1: the outbox has REQ frames, ids ascend by one on each of them, and
// answers come in the order of the requests, so the FIFO of a link serves as in version 2. The host
// reads and writes the connection; requests of its own take ids between those of the kernel.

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
 * Requests without an answer from which on a link is left to the host, which waits for each of its
 * own: Dynomite closes a connection with more than 20,000.
 */
const MOST_PENDING: u32 = 16_000;
/** Digits that an id has room for. */
const ID_DIGITS: u32 = 20;

/**
 * Makes the link to a member in this datacenter ready that is a Dynomite node: its address; 0: no
 * memory.
 */
export function dnodeOpen(link: u32): u32 {
  const at = linkOpen(link);
  if (at == 0) return 0;
  linkKnow(link, LINK_DNODE);
  dnodeNextId(link, 1);
  return at;
}

/** The connection to such a member is gone: requests on it fail. */
export function dnodeClose(link: u32): void {
  if (linkIsOpen(link)) {
    const at = linkAddress(link);
    // Whoever hears of a failure sends nothing more here.
    linkKnow(link, 0);
    while (load<u32>(at, LINK_PENDING) != 0) dnodeLost(link, at);
    linkDown(link);
  }
  linkKnow(link, LINK_DNODE);
}

/** The oldest request of a link will have no answer. */
function dnodeLost(link: u32, at: u32): void {
  const handle = linkAwaited(at);
  linkAnswered(at);
  slotFailed(handle, link, FAIL_LINK_DOWN);
}

/** The next request of the kernel on a link has this id. */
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

/** Makes the digits of an id those of the next one. */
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
  // All of them were nines. The highest ids are never reached.
  if (digits == ID_DIGITS) return;
  store<u8>(first, 49);
  store<u8>(first + digits, 48);
  store<u32>(at, digits + 1, LINK_ID_DIGITS);
}

// ---- The links of a set
// ---------------------------------------------------------------------------------------------

/** Addresses of the links of a set that are open. */
const gathered: usize = memory.data(32 * 4, 16);
/** How many; DNODE_NOT where the host must look at the set. */
let gatheredCount: u32 = 0;
/** Which of them the reads of a turn are sent to, and that turn. */
let reader: u32 = 0;
let readerTurn: u32 = 0;
let gatheredSet: u32 = 0;
let gatheredChanges: u32 = 0;

/**
 * Not all other replicas are Dynomite nodes in this datacenter, or one is so far behind that the
 * host must wait for it.
 */
export const DNODE_NOT: u32 = 0xffffffff;
/** An outbox lacks room. */
export const DNODE_NO_ROOM: u32 = 0xfffffffe;

/** Forgets what was gathered: the tables have changed. */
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

/** How many other replicas of a set take a write of `length` bytes; or DNODE_NOT, DNODE_NO_ROOM. */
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
 * Whether another replica of a set takes a read of `length` bytes: 1 or 0; or DNODE_NOT,
 * DNODE_NO_ROOM. All reads of a turn go to the same one, so that they leave together; then it is
 * the one with the fewest requests under way, each in its turn.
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

/** 1, or DNODE_NOT, DNODE_NO_ROOM. */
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
 * Sends a write, as its `length` bytes, to the links that dnodeWriters() has counted; `handle`
 * waits for their answers.
 */
export function dnodeWrite(handle: u32, command: u32, length: u32): u32 {
  const count = gatheredCount;
  for (let i: u32 = 0; i < count; i++) send(gatheredLink(i), handle, command, length);
  return count;
}

/** Sends a read to the link that dnodeReaders() has found. */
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
