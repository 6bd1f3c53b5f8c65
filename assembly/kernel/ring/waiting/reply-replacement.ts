// Builds replies that replace a provisional reply in a connection's stream: the newest record that
// replicas have answered, the corrected count of a DEL, or an error. The reply is attached to the
// slot when the slot is decided.

import { now } from "../../clock";
import { CONNECTION_RESP3, connectionFlags, connectionRefused } from "../../connection";
import { counterHasValue, counterLength, counterValue, isCounterFrame } from "../../counters/record";
import { GET, MGET, PTTL, STRLEN, TTL } from "../../generated/commands";
import { sameBytes } from "../../memory/bytes";
import { writeInteger } from "../../number";
import { expiryTime } from "../../records/far-expiry";
import {
  BULK_OVERHEAD,
  noRoom,
  outEnd,
  outNext,
  replyArray,
  replyBulkCalled,
  replyError,
  replyInteger,
  replyNull,
  replyText,
  setOutput,
  setProtocol,
  WRONG_TYPE,
} from "../../reply";
import { incrementCounter, REPLIES_CHANGED } from "../counters";
import {
  FRAME_TOMBSTONE,
  frameExpiryAndNode,
  frameFlags,
  frameKey,
  frameKeyLength,
  frameStringLength,
  frameValue,
  frameValueLength,
  FAIL_NO_DISK,
} from "../links/frames";
import { hasElements, isCollectionFrame } from "../replica/collection-reads";
import { OWN_RECORD } from "../replica/counter-reads";
import {
  ATTACHMENT_KEYS,
  ATTACHMENT_PRIOR,
  ATTACHMENT_RECORD,
  ATTACHMENT_REPLY,
  attachmentBody,
  attachmentFind,
  attachmentFree,
  attachmentKind,
  attachmentLink,
  attachmentNext,
  attachmentSetLength,
  attachmentTake,
  isAttachment,
} from "./attachments";
import { blockFree, blockTake } from "./blocks";
import {
  SLOT_SELF,
  SLOT_WRITE,
  slotAttach,
  slotBegin,
  slotCommand,
  slotConnection,
  slotDetach,
  slotEnd,
  slotExtra,
  slotGot,
  slotHas,
  slotNeed,
  slotReplicas,
} from "./slot";
import { streamPeek, streamPoke } from "./streams";

/** An upper bound for a reply without a value, such as an error or an integer. */
const SHORT_BYTES: u32 = 192;
/** The same for a refusal, whose text the host sets and which may have 256 characters. */
const REFUSAL_BYTES: u32 = 272;
const KEY_ALIVE: u32 = 1 << 31;
const DOLLAR: u32 = 36;
const MINUS: u32 = 45;
const LINE_FEED: u32 = 10;

/** Writes the reply of a decided slot, if the answers of other nodes have changed it. */
export function decideReply(slot: u32): void {
  const extra = slotExtra(slot);
  if (!isAttachment(extra)) return;
  const record = attachmentFind(extra, ATTACHMENT_RECORD);
  const prior = attachmentFind(extra, ATTACHMENT_PRIOR);
  if (prior == 0 && !hasAnswer(extra)) return;
  incrementCounter(REPLIES_CHANGED, 1);
  const connection = slotConnection(slot);
  setProtocol((connectionFlags(connection) & CONNECTION_RESP3) != 0);
  if (prior != 0) {
    const reply = begin(slot, SHORT_BYTES);
    if (reply == 0) return;
    replyInteger(load<u32>(attachmentBody(prior), 12));
    end(slot, reply);
    return;
  }
  const keys = attachmentFind(extra, ATTACHMENT_KEYS);
  if (keys == 0) {
    const frame = attachmentBody(record);
    const reply = begin(slot, SHORT_BYTES + frameValueLength(frame));
    if (reply == 0) return;
    replyRecord(slotCommand(slot), frame);
    end(slot, reply);
    return;
  }
  if (slotCommand(slot) == MGET) mergeValues(slot, attachmentBody(keys));
  else mergeCount(slot, attachmentBody(keys));
}

/** Returns true if a list of attachments has a record from another replica. */
function hasAnswer(first: u32): bool {
  for (let at = first; isAttachment(at); at = attachmentNext(at)) {
    if (attachmentKind(at) == ATTACHMENT_RECORD && attachmentLink(at) != OWN_RECORD) return true;
  }
  return false;
}

const DISK_FULL: string =
  "MISCONF the disk of the member that stores the key accepts no more data; the key was not written. Run ringlet status to find that member, and free space on its disk";

/**
 * Writes the error for a slot that did not reach its quorum. If its only replica is full, `refusal`
 * is the FAIL_ code of that replica.
 */
export function failReply(slot: u32, refusal: u32 = 0): void {
  const own: u32 = slotHas(slot, SLOT_SELF) ? 1 : 0;
  const replicas = slotReplicas(slot);
  const need = slotNeed(slot);
  const reply = begin(slot, REFUSAL_BYTES);
  if (reply == 0) return;
  if (refusal == 0 && slotConnection(slot) != 0) connectionRefused(slotConnection(slot));
  if (refusal != 0) replyError(refusal == FAIL_NO_DISK ? DISK_FULL : noRoom());
  else replyNoQuorum(need + own, replicas, slotGot(slot) + own, slotHas(slot, SLOT_WRITE), true);
  end(slot, reply);
}

/**
 * Writes the error for too few answers. `unknown` is true if replicas may still have applied the
 * write. `asked` is true if a request was sent.
 */
export function replyNoQuorum(
  needed: u32,
  replicas: u32,
  answered: u32,
  unknown: bool,
  asked: bool,
): void {
  store<u8>(outNext, 45);
  setOutput(outNext + 1, outEnd);
  // These are Dynomite's error texts.
  if (needed > 1 || answered != 0) replyText("ERR Dynomite: Failed to achieve Quorum (");
  else if (asked) replyText("ERR Peer: Peer Node refused connection (");
  else replyText("ERR Peer: Peer Node is not connected (");
  number(needed);
  replyText(" of ");
  number(replicas);
  replyText(" needed, ");
  number(answered);
  replyText(" answered)");
  if (unknown) replyText(": the outcome of the write is unknown");
  replyText("\r\n");
}

// @ts-ignore: decorator
@inline
function number(value: u32): void {
  setOutput(writeInteger(outNext, value), outEnd);
}

// ---- The buffer for a reply

/**
 * Directs replies to a new attachment of `bytes` bytes. If there is no memory, turns the
 * provisional reply into an error and returns 0.
 */
function begin(slot: u32, bytes: u32): u32 {
  const before = attachmentFind(slotExtra(slot), ATTACHMENT_REPLY);
  if (before != 0) {
    slotDetach(slot, before);
    attachmentFree(before);
  }
  const reply = attachmentTake(ATTACHMENT_REPLY, bytes);
  if (reply == 0) {
    spoilReply(slot);
    return 0;
  }
  const body = attachmentBody(reply);
  setOutput(body, body + bytes);
  return reply;
}

// @ts-ignore: decorator
@inline
function end(slot: u32, reply: u32): void {
  attachmentSetLength(reply, outNext - attachmentBody(reply));
  slotAttach(slot, reply);
}

/** Overwrites the reply in the stream with an error of the same length, which needs no memory. */
function spoilReply(slot: u32): void {
  const connection = slotConnection(slot);
  const first = slotBegin(slot);
  const length = slotEnd(slot) - first;
  for (let i: u32 = 0; i < length; i++) {
    const fromEnd = length - i;
    // Write as much of "-OOM" as fits, followed by spaces, CR and LF.
    const byte = fromEnd == 2 ? 13 : fromEnd == 1 ? 10 : i == 0 ? MINUS : i < 4 ? (i < 3 ? 79 : 77) : 32;
    streamPoke(connection, first + i, byte);
  }
}

// ---- Replies from records

function isAlive(frame: u32): bool {
  const expiry = frameExpiryAndNode(frame) >> 16;
  if (expiry != 0 && expiry <= now) return false;
  if (isCounterFrame(frame)) return counterHasValue(frameValue(frame));
  return isCollectionFrame(frame) ? hasElements(frame) : (frameFlags(frame) & FRAME_TOMBSTONE) == 0;
}

function stringLength(frame: u32): u32 {
  return isCounterFrame(frame) ? counterLength(frameValue(frame)) : frameStringLength(frame);
}

function replyString(frame: u32): void {
  replyBulkCalled(isCounterFrame(frame) ? counterValue(frameValue(frame)) : frameValue(frame), stringLength(frame));
}

/** Writes the reply of a single-key read from the record in a NEWER frame. */
function replyRecord(command: u32, frame: u32): void {
  const alive = isAlive(frame);
  switch (command) {
    case GET:
    case STRLEN:
      if (!alive) {
        if (command == GET) replyNull();
        else replyInteger(0);
      } else if (isCollectionFrame(frame)) {
        replyError(WRONG_TYPE);
      } else if (command == GET) {
        replyString(frame);
      } else {
        replyInteger(stringLength(frame));
      }
      return;
    case TTL:
    case PTTL: {
      const expiry = frameExpiryAndNode(frame) >> 16;
      const unit: u64 = command == TTL ? 1000 : 1;
      if (!alive) replyInteger(-2);
      else if (expiry == 0) replyInteger(-1);
      else replyInteger(<i64>((expiryTime(expiry) - now + (unit >> 1)) / unit));
      return;
    }
    default:
      replyInteger(alive ? 1 : 0);
  }
}

/** Returns the frame of the newest answer for a key, or 0. */
function recordOf(slot: u32, key: u32, length: u32): u32 {
  let at = slotExtra(slot);
  while (isAttachment(at)) {
    const frame = attachmentBody(at);
    if (attachmentKind(at) == ATTACHMENT_RECORD && frameKeyLength(frame) == length && sameBytes(frameKey(frame), key, length)) {
      return frame;
    }
    at = attachmentNext(at);
  }
  return 0;
}

/**
 * For EXISTS and TOUCH, counts the keys that exist according to the replicas' answers, or else
 * locally.
 */
function mergeCount(slot: u32, keys: u32): void {
  let count: u32 = 0;
  let key = keys + 4;
  for (let left = load<u32>(keys); left != 0; left--) {
    const word = load<u32>(key);
    const length = word & ~KEY_ALIVE;
    const frame = recordOf(slot, key + 4, length);
    if (frame == 0 ? (word & KEY_ALIVE) != 0 : isAlive(frame)) count++;
    key += 4 + length;
  }
  const reply = begin(slot, SHORT_BYTES);
  if (reply == 0) return;
  replyInteger(count);
  end(slot, reply);
}

/**
 * For MGET, copies the values from the stream, and replaces those for which replicas have newer
 * records.
 */
function mergeValues(slot: u32, keys: u32): void {
  const count = load<u32>(keys);
  const length = slotEnd(slot) - slotBegin(slot);
  let bytes = length + SHORT_BYTES;
  let key = keys + 4;
  for (let i: u32 = 0; i < count; i++) {
    const keyLength = load<u32>(key) & ~KEY_ALIVE;
    const frame = recordOf(slot, key + 4, keyLength);
    if (frame != 0) bytes += frameValueLength(frame) + BULK_OVERHEAD;
    key += 4 + keyLength;
  }
  const copy = blockTake(length);
  if (copy == 0) {
    spoilReply(slot);
    return;
  }
  streamPeek(slotConnection(slot), slotBegin(slot), copy, length);
  const reply = begin(slot, bytes);
  if (reply != 0) {
    replyArray(count);
    let element = lineEnd(copy);
    key = keys + 4;
    for (let i: u32 = 0; i < count; i++) {
      const next = elementEnd(element);
      const keyLength = load<u32>(key) & ~KEY_ALIVE;
      const frame = recordOf(slot, key + 4, keyLength);
      if (frame == 0) {
        memory.copy(outNext, element, next - element);
        setOutput(outNext + (next - element), outEnd);
      } else if (isAlive(frame) && !isCollectionFrame(frame)) {
        replyString(frame);
      } else {
        replyNull();
      }
      element = next;
      key += 4 + keyLength;
    }
    end(slot, reply);
  }
  blockFree(copy, length);
}

/** Returns the address after the line at `at`. */
function lineEnd(at: u32): u32 {
  while (<u32>load<u8>(at) != LINE_FEED) at++;
  return at + 1;
}

/** Returns the address after the bulk string or null at `at`. */
function elementEnd(at: u32): u32 {
  const next = lineEnd(at);
  if (<u32>load<u8>(at) != DOLLAR || <u32>load<u8>(at, 1) == MINUS) return next;
  let length: u32 = 0;
  for (let digit = at + 1; digit < next - 2; digit++) length = length * 10 + <u32>load<u8>(digit) - 48;
  return next + length + 2;
}
