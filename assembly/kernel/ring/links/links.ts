// Links: one for each other member, by number. What the kernel knows of it, the outbox of frames
// for it, and the FIFO of slots that wait for its answers: the n-th answer belongs to the n-th
// request. Both are pages, taken while the link is open.
//
//    0 u32 flags (LINK_)            4 u32 outbox                  8 u32 bytes in the outbox     12 u32 requests without an answer
//   16 u32 acknowledgements owed   20 u32 FIFO of u32 slots      24 u32 its slots - 1           28 u32 oldest entry (counts on)
//   32 u64 newest stamp that the member minted and that came over this link                     40 u32 1: the host owes an answer
//   44 u32 pages of the FIFO       48 u64 bytes that came        56 u64 bytes that were flushed
//   64 u64 oldest stamp of what was not sent because the link took no requests, until the host takes it out; 0: nothing
//   of version 1 (dnode-links.ts):  72 u32 requests in the outbox   76 u32 digits of the next id   80 u8[20] those digits

import { freePages, PAGE_BYTES, takePages } from "../../memory/pages";
import { takePagesForHost } from "../../table/room";
import { BYTES_OUT, incrementCounter, LINK_OVERFLOWS, UNSENT_RECORDS } from "../counters";
import { maxLinkPending, NO_SLOT } from "../limits";
import { slotOf } from "../waiting/slot";

/** Most links; numbers are below. */
export const MAX_LINKS: u32 = 1024;

/** The link is open and takes frames. */
export const LINK_UP: u32 = 1;
/** The member takes writes, answers no read and is no executor. */
export const LINK_FENCED: u32 = 2;
/** There was no memory for one more request: the host must close the link. */
export const LINK_OVERFLOW: u32 = 4;
/**
 * Too many requests are unanswered, or too much waits to leave: until half of that is done it takes
 * no more but those that somebody waits for and that a quorum cannot do without, of which there are
 * as many as slots at most.
 */
export const LINK_FULL: u32 = 8;
/**
 * What is sent arrives too late to be of use, as the host finds: it takes no requests, and no
 * answers that may be long.
 */
export const LINK_BEHIND: u32 = 16;
/**
 * The member is a Dynomite node, as far as is known; whether it is there says the outbox. Such a
 * link is never LINK_UP: nothing but what dnode-links.ts gathers goes over it.
 */
export const LINK_DNODE: u32 = 32;
/** The member does not answer, as the host finds: where one replica is enough, it is asked last. */
export const LINK_DOUBTED: u32 = 64;

export const LINK_OUTBOX: u32 = 4;
export const LINK_OUT_LENGTH: u32 = 8;
export const LINK_PENDING: u32 = 12;
export const LINK_ACKS: u32 = 16;
export const LINK_FIFO: u32 = 20;
export const LINK_FIFO_MASK: u32 = 24;
export const LINK_FIFO_HEAD: u32 = 28;
export const LINK_NEWEST: u32 = 32;
export const LINK_OWED: u32 = 40;
export const LINK_FIFO_PAGES: u32 = 44;
export const LINK_BYTES_IN: u32 = 48;
const LINK_BYTES_OUT: u32 = 56;
export const LINK_MISSED: u32 = 64;
export const LINK_UNSENT: u32 = 72;
export const LINK_ID_DIGITS: u32 = 76;
export const LINK_ID: u32 = 80;
export const LINK_BYTES: u32 = 128;

const LINK_TAKES_NONE: u32 = LINK_OVERFLOW | LINK_FULL | LINK_BEHIND;

/** Entries of a FIFO that has one page. */
export const FIFO_ENTRIES: u32 = PAGE_BYTES >> 2;

/**
 * Links at addresses from here on, in a page that is taken for the first of them; 0 of them before.
 */
let links: u32 = 0;
let linkCount: u32 = 0;

/** Grows whenever a link comes up, goes down, or changes its flags. */
export let linkChanges: u32 = 0;

export function linksInit(): void {
  linkChanges++;
  links = 0;
  linkCount = 0;
}

function takeLinks(): bool {
  links = takePagesForHost((MAX_LINKS * LINK_BYTES) >> 16);
  if (links == 0) return false;
  memory.fill(links, 0, MAX_LINKS * LINK_BYTES);
  linkCount = MAX_LINKS;
  return true;
}

/** Address of a link's words; some link has been opened, and `link` is below MAX_LINKS. */
// @ts-ignore: decorator
@inline
export function linkAddress(link: u32): u32 {
  return links + link * LINK_BYTES;
}

/**
 * Whether a link takes any request: it is up, neither full nor behind. False for a number that is
 * none.
 */
// @ts-ignore: decorator
@inline
export function linkIsUp(link: u32): bool {
  return link < linkCount && (load<u32>(linkAddress(link)) & (LINK_UP | LINK_TAKES_NONE)) == LINK_UP;
}

/** Whether a link takes requests and its member answers reads. */
// @ts-ignore: decorator
@inline
export function linkIsReadable(link: u32): bool {
  return link < linkCount && (load<u32>(linkAddress(link)) & (LINK_UP | LINK_TAKES_NONE | LINK_FENCED)) == LINK_UP;
}

/** Whether a link takes a request that a slot waits for: it is up, and not behind. */
// @ts-ignore: decorator
@inline
export function linkTakesAwaited(link: u32): bool {
  return link < linkCount && (load<u32>(linkAddress(link)) & (LINK_UP | LINK_OVERFLOW | LINK_BEHIND)) == LINK_UP;
}

/**
 * Whether the member of a link is there and answers reads, even if its link takes no requests now.
 */
// @ts-ignore: decorator
@inline
export function linkIsThere(link: u32): bool {
  return link < linkCount && (load<u32>(linkAddress(link)) & (LINK_UP | LINK_OVERFLOW | LINK_FENCED)) == LINK_UP;
}

/** Whether a link is up and does not take any request. */
// @ts-ignore: decorator
@inline
export function linkIsShut(link: u32): bool {
  if (link >= linkCount) return false;
  const flags = load<u32>(linkAddress(link));
  return (flags & LINK_UP) != 0 && (flags & LINK_TAKES_NONE) != 0;
}

/**
 * The address of a link whose member lacks what it is sent now: of one that is up and takes no
 * requests, and with `gone` of one that is not there either, unless it is a Dynomite node. 0 for
 * any other.
 */
export function linkLacks(link: u32, gone: bool): u32 {
  if (linkIsShut(link)) return linkAddress(link);
  if (!gone || link >= linkCount) return 0;
  const at = linkAddress(link);
  return (load<u32>(at) & (LINK_UP | LINK_DNODE)) == 0 ? at : 0;
}

/** The number of a link, by its address. */
// @ts-ignore: decorator
@inline
export function linkNumber(at: u32): u32 {
  return (at - links) / LINK_BYTES;
}

/** Whether what goes over an open link arrives too late. */
// @ts-ignore: decorator
@inline
export function linkIsBehind(link: u32): bool {
  return (load<u32>(linkAddress(link)) & LINK_BEHIND) != 0;
}

/** What is known of a link has changed. */
export function noteLinkChange(): void {
  linkChanges++;
}

/**
 * Has the words of all links there, also of those that have never been open. False without memory.
 */
export function linksReady(): bool {
  linkChanges++;
  return linkCount != 0 || takeLinks();
}

/**
 * Notes what is known of a member that has no open link: LINK_DNODE, or nothing. False without
 * memory.
 */
export function linkKnow(link: u32, flags: u32): bool {
  if (link >= MAX_LINKS || (linkCount == 0 && !takeLinks())) return false;
  linkChanges++;
  store<u32>(linkAddress(link), flags);
  return true;
}

/** The flags of a link, open or not. */
// @ts-ignore: decorator
@inline
export function linkFlags(link: u32): u32 {
  return link < linkCount ? load<u32>(linkAddress(link)) : 0;
}

/** Whether a link is open: it has an outbox. */
// @ts-ignore: decorator
@inline
export function linkIsOpen(link: u32): bool {
  return link < linkCount && load<u32>(linkAddress(link), LINK_OUTBOX) != 0;
}

/** Sets LINK_UP, LINK_FENCED and LINK_DOUBTED of an open link as they are in `flags`. */
export function linkSetFlags(link: u32, flags: u32): void {
  linkChanges++;
  if (!linkIsOpen(link)) return;
  const at = linkAddress(link);
  const settable = LINK_UP | LINK_FENCED | LINK_DOUBTED;
  store<u32>(at, (load<u32>(at) & ~settable) | (flags & settable));
}

/**
 * Looks whether a link takes requests; within a command that never changes. `found`: LINK_FULL
 * where too much waits to leave as the host finds, LINK_BEHIND. Returns its LINK_ flags.
 */
export function linkSettle(link: u32, found: u32): u32 {
  if (!linkIsOpen(link)) return 0;
  const at = linkAddress(link);
  const before = load<u32>(at);
  const pending = load<u32>(at, LINK_PENDING);
  let flags = (before & ~LINK_BEHIND) | (found & LINK_BEHIND);
  if (pending >= maxLinkPending || found & LINK_FULL) flags |= LINK_FULL;
  else if (pending <= maxLinkPending >> 1) flags &= ~LINK_FULL;
  if (flags == before) return flags;
  if (flags & ~before & LINK_FULL) incrementCounter(LINK_OVERFLOWS, 1);
  store<u32>(at, flags);
  linkChanges++;
  return flags;
}

/**
 * A record with this stamp was not sent over a link, by its address, because it takes no requests:
 * its member is told later.
 */
export function linkMissed(at: u32, stamp: u64): void {
  incrementCounter(UNSENT_RECORDS, 1);
  const oldest = load<u64>(at, LINK_MISSED);
  if (oldest == 0 || stamp < oldest) store<u64>(at, stamp, LINK_MISSED);
}

// ---- The FIFO
// -------------------------------------------------------------------------------------------------------

/**
 * Notes that the next request in the outbox has `slot` (or NO_SLOT) waiting for its answer. Comes
 * before the frame is written. True whenever linkIsUp() is, and with a slot whenever
 * linkTakesAwaited() is; false: the frame must not be written.
 */
// @ts-ignore: decorator
@inline
export function linkExpect(link: u32, slot: u32): bool {
  if (!(slot == NO_SLOT ? linkIsUp(link) : linkTakesAwaited(link))) return false;
  linkExpectAt(linkAddress(link), slot);
  return true;
}

/** As linkExpect(), for the address of a link that takes the request. */
// @ts-ignore: decorator
@inline
export function linkExpectAt(at: u32, slot: u32): void {
  const pending = load<u32>(at, LINK_PENDING);
  const mask = load<u32>(at, LINK_FIFO_MASK);
  store<u32>(load<u32>(at, LINK_FIFO) + (((load<u32>(at, LINK_FIFO_HEAD) + pending) & mask) << 2), slot);
  store<u32>(at, pending + 1, LINK_PENDING);
  // Room for the next one is made now, so that a link that is up always has it.
  if (pending == mask) growFifo(at);
}

function growFifo(at: u32): void {
  const pages = load<u32>(at, LINK_FIFO_PAGES);
  const mask = load<u32>(at, LINK_FIFO_MASK);
  // Whoever sends may hold addresses of records: nothing may be compacted for this.
  const larger = takePages(pages << 1, 1);
  if (larger == 0) {
    store<u32>(at, load<u32>(at) | LINK_OVERFLOW);
    linkChanges++;
    return;
  }
  const fifo = load<u32>(at, LINK_FIFO);
  const head = load<u32>(at, LINK_FIFO_HEAD) & mask;
  const straight = mask + 1 - head;
  memory.copy(larger, fifo + (head << 2), straight << 2);
  memory.copy(larger + (straight << 2), fifo, head << 2);
  freePages(fifo, pages);
  store<u32>(at, larger, LINK_FIFO);
  store<u32>(at, pages << 1, LINK_FIFO_PAGES);
  store<u32>(at, (mask << 1) | 1, LINK_FIFO_MASK);
  store<u32>(at, 0, LINK_FIFO_HEAD);
}

/** The slot that waits for the next answer of a link that has requests without one. */
// @ts-ignore: decorator
@inline
export function linkAwaited(at: u32): u32 {
  return load<u32>(load<u32>(at, LINK_FIFO) + ((load<u32>(at, LINK_FIFO_HEAD) & load<u32>(at, LINK_FIFO_MASK)) << 2));
}

/** Requests of a link that have no answer, and the slot that waits for the i-th of them. */
export function linkPending(link: u32): u32 {
  return linkIsOpen(link) ? load<u32>(linkAddress(link), LINK_PENDING) : 0;
}
export function linkWaiting(link: u32, i: u32): u32 {
  const at = linkAddress(link);
  return load<u32>(load<u32>(at, LINK_FIFO) + (((load<u32>(at, LINK_FIFO_HEAD) + i) & load<u32>(at, LINK_FIFO_MASK)) << 2));
}

/** The answer that linkAwaited() waits for has come. */
// @ts-ignore: decorator
@inline
export function linkAnswered(at: u32): void {
  store<u32>(at, load<u32>(at, LINK_FIFO_HEAD) + 1, LINK_FIFO_HEAD);
  store<u32>(at, load<u32>(at, LINK_PENDING) - 1, LINK_PENDING);
}

/** Forgets the slots that are gone, on every link: nobody waits for those answers. */
export function linksForgetGone(): void {
  for (let link: u32 = 0; link < linkCount; link++) {
    const at = linkAddress(link);
    const fifo = load<u32>(at, LINK_FIFO);
    const mask = load<u32>(at, LINK_FIFO_MASK);
    const head = load<u32>(at, LINK_FIFO_HEAD);
    const pending = load<u32>(at, LINK_PENDING);
    for (let i: u32 = 0; i < pending; i++) {
      const entry = fifo + (((head + i) & mask) << 2);
      if (slotOf(load<u32>(entry)) == 0) store<u32>(entry, NO_SLOT);
    }
  }
}

// ---- Sending
// --------------------------------------------------------------------------------------------------------

/** The outbox of a link was sent: it is empty again. */
export function linkFlushed(link: u32): void {
  if (!linkIsOpen(link)) return;
  const at = linkAddress(link);
  const length = load<u32>(at, LINK_OUT_LENGTH);
  store<u64>(at, load<u64>(at, LINK_BYTES_OUT) + length, LINK_BYTES_OUT);
  incrementCounter(BYTES_OUT, length);
  store<u32>(at, 0, LINK_OUT_LENGTH);
  store<u32>(at, 0, LINK_UNSENT);
}
