// Attachments hold the data that does not fit into the 32 bytes of a slot (a pending request). Each
// attachment is a block (blocks.ts), and a slot's attachments form a linked list. The list ends
// with 0, or with the odd-numbered mark that the slot held before (marks.ts).
//
//    0  u32  next attachment
//    4  u32  kind
//    8  u32  size of the block in bytes
//   12  u32  length of the body
//   16       fields that depend on the kind (16 bytes)
//   32       body
//
//   REPLY    16  u32  start of the stream range that the reply replaces (a splice)
//            20  u32  end of that range
//            24  u32  bytes already sent
//   REQUEST  16  u32  next event in the queue (events.ts)
//            20  u32  database
//            24  u32  ticket
//   RECORD   16  u32  link on which the record arrived
//   STALE    16  u32  bit mask of the links (numbers modulo 32) that refused the key

import { blockFree, blockTake } from "./blocks";

/** The client's request in RESP, stored so that the host can retry it. */
export const ATTACHMENT_REQUEST: u32 = 1;
/** A reply that replaces the reply already in the stream. */
export const ATTACHMENT_REPLY: u32 = 2;
/** A NEWER frame with the newest record that any replica has returned for its key. */
export const ATTACHMENT_RECORD: u32 = 3;
/**
 * The keys of a command: a u32 count, then a u32 length and the bytes of each key. Bit 31 of the
 * length is set if the key existed.
 */
export const ATTACHMENT_KEYS: u32 = 4;
/** The record that a DEL replaced: u64 stamp, u32 node, u32 alive. */
export const ATTACHMENT_PRIOR: u32 = 5;
/**
 * Two u32 bit masks of links (numbers modulo 32): the links on which part of the request failed,
 * and the links on which part of it was refused.
 */
export const ATTACHMENT_SPOILED: u32 = 6;
/**
 * A STALE frame, which identifies a write that a replica refused and the reason for the refusal.
 */
export const ATTACHMENT_STALE: u32 = 7;
/** The marks of the keys that a multi-key command has written, one u32 each (marks.ts). */
export const ATTACHMENT_MARKS: u32 = 8;
/**
 * A slot that waits for this slot's outcome: its u32 handle, then a u32 that is 1 if this slot
 * succeeded.
 */
export const ATTACHMENT_FOLLOWER: u32 = 9;

const NEXT: u32 = 0;
const KIND: u32 = 4;
const BLOCK: u32 = 8;
const LENGTH: u32 = 12;
const BEGIN: u32 = 16;
const END: u32 = 20;
const SENT: u32 = 24;
const LINK: u32 = 16;
const LINKS: u32 = 16;
const EVENT_LINK: u32 = 16;
const DATABASE: u32 = 20;
const TICKET: u32 = 24;
const HEADER_BYTES: u32 = 32;

/** Allocates an attachment with a body of `length` bytes. Returns 0 if out of memory. */
export function attachmentTake(kind: u32, length: u32): u32 {
  const bytes = HEADER_BYTES + length;
  const attachment = blockTake(bytes);
  if (attachment == 0) return 0;
  store<u32>(attachment, 0, NEXT);
  store<u32>(attachment, kind, KIND);
  store<u32>(attachment, bytes, BLOCK);
  store<u32>(attachment, length, LENGTH);
  return attachment;
}

export function attachmentFree(attachment: u32): void {
  blockFree(attachment, load<u32>(attachment, BLOCK));
}

/** Frees a list of attachments and returns its terminator (0 or a mark). */
export function attachmentsFree(first: u32): u32 {
  let at = first;
  while (isAttachment(at)) {
    const next = load<u32>(at, NEXT);
    attachmentFree(at);
    at = next;
  }
  return at;
}

/** Returns true if a list pointer refers to an attachment rather than ending the list. */
// @ts-ignore: decorator
@inline
export function isAttachment(at: u32): bool {
  return at != 0 && (at & 1) == 0;
}

/** Returns the first attachment of the given kind in a list, or 0 if there is none. */
export function attachmentFind(first: u32, kind: u32): u32 {
  let at = first;
  while (isAttachment(at)) {
    if (load<u32>(at, KIND) == kind) return at;
    at = load<u32>(at, NEXT);
  }
  return 0;
}

// @ts-ignore: decorator
@inline
export function attachmentNext(attachment: u32): u32 {
  return load<u32>(attachment, NEXT);
}
// @ts-ignore: decorator
@inline
export function attachmentSetNext(attachment: u32, next: u32): void {
  store<u32>(attachment, next, NEXT);
}
// @ts-ignore: decorator
@inline
export function attachmentKind(attachment: u32): u32 {
  return load<u32>(attachment, KIND);
}
// @ts-ignore: decorator
@inline
export function attachmentBody(attachment: u32): u32 {
  return attachment + HEADER_BYTES;
}
// @ts-ignore: decorator
@inline
export function attachmentLength(attachment: u32): u32 {
  return load<u32>(attachment, LENGTH);
}
/** Sets the length of the body, which must not exceed the allocated length. */
// @ts-ignore: decorator
@inline
export function attachmentSetLength(attachment: u32, length: u32): void {
  store<u32>(attachment, length, LENGTH);
}
// @ts-ignore: decorator
@inline
export function attachmentLink(attachment: u32): u32 {
  return load<u32>(attachment, LINK);
}
// @ts-ignore: decorator
@inline
export function attachmentSetLink(attachment: u32, link: u32): void {
  store<u32>(attachment, link, LINK);
}
/** Returns the bit mask of the links that refused the key of a STALE frame. */
// @ts-ignore: decorator
@inline
export function attachmentLinks(attachment: u32): u32 {
  return load<u32>(attachment, LINKS);
}
// @ts-ignore: decorator
@inline
export function attachmentSetLinks(attachment: u32, links: u32): void {
  store<u32>(attachment, links, LINKS);
}

/** Returns the address of the field in which a REQUEST stores the next event. */
// @ts-ignore: decorator
@inline
export function requestEventLink(request: u32): u32 {
  return request + EVENT_LINK;
}
/** Returns the database of a REQUEST. */
// @ts-ignore: decorator
@inline
export function requestDatabase(request: u32): u32 {
  return load<u32>(request, DATABASE);
}
// @ts-ignore: decorator
@inline
export function requestSetDatabase(request: u32, database: u32): void {
  store<u32>(request, database, DATABASE);
}
/** Returns the ticket under which the host is retrying a REQUEST, or 0 if it is not retrying it. */
// @ts-ignore: decorator
@inline
export function requestTicket(request: u32): u32 {
  return load<u32>(request, TICKET);
}
// @ts-ignore: decorator
@inline
export function requestSetTicket(request: u32, ticket: u32): void {
  store<u32>(request, ticket, TICKET);
}

/** Turns a REPLY into a splice that replaces the range [begin, end) of a stream. */
export function splicePlace(splice: u32, begin: u32, end: u32): void {
  store<u32>(splice, begin, BEGIN);
  store<u32>(splice, end, END);
  store<u32>(splice, 0, SENT);
}
// @ts-ignore: decorator
@inline
export function spliceBegin(splice: u32): u32 {
  return load<u32>(splice, BEGIN);
}
// @ts-ignore: decorator
@inline
export function spliceEnd(splice: u32): u32 {
  return load<u32>(splice, END);
}

/** Copies up to `room` unsent bytes of a splice to `out`, and returns the number copied. */
export function spliceTake(splice: u32, out: u32, room: u32): u32 {
  const sent = load<u32>(splice, SENT);
  const bytes = min(room, attachmentLength(splice) - sent);
  memory.copy(out, attachmentBody(splice) + sent, bytes);
  store<u32>(splice, sent + bytes, SENT);
  return bytes;
}

/** Returns true if the whole splice has been sent. */
// @ts-ignore: decorator
@inline
export function spliceIsSent(splice: u32): bool {
  return load<u32>(splice, SENT) == attachmentLength(splice);
}
