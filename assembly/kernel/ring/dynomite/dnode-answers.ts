// Processes the responses of Dynomite nodes to requests that the kernel sent. This fast path
// handles consecutive, complete RES frames in the usual form whose IDs are in order. It stops at
// the first other frame. The host, which can parse every form, then reads that frame and passes its
// payload back through dnodeAnswer().

import { CTX_CONSUMED } from "../../context";
import { ACKS_RECEIVED, incrementCounter } from "../counters";
import { LINK_PENDING, linkAddress, linkAnswered, linkAwaited, linkIsOpen } from "../links/links";
import { openSlotOf, SLOT_WRITE, slotBegin, slotConnection, slotEnd, slotHas } from "../waiting/slot";
import { slotAnswered } from "../waiting/slots";
import { streamHolds } from "../waiting/streams";
import { FIELDS_OF_ANSWER, lengthDigits, readId, readLength, readPayload, readDnode } from "./dnode-frames";

const OK_BYTES: u32 = 5;
const DOLLAR: u32 = 36;
const LINE_END: u32 = 0x0a0d;

/**
 * Processes up to `most` responses from the `length` bytes at `input`. The first response must have
 * the ID `first`. The bytes must be in the context's input buffer, followed by DNODE_SLACK more
 * bytes. Returns the number of responses processed, and sets CTX_CONSUMED to the end of the last.
 */
export function dnodeAnswers(context: u32, link: u32, input: u32, length: u32, first: u64, most: u32): u32 {
  const end = input + length;
  let at = input;
  let count: u32 = 0;
  if (linkIsOpen(link)) {
    most = min(most, load<u32>(linkAddress(link), LINK_PENDING));
    while (count < most && at < end) {
      if (!readDnode(at, FIELDS_OF_ANSWER) || readPayload > end || end - readPayload < readLength) break;
      if (readId != first + <u64>count || !isUsual(readPayload, readLength)) break;
      at = readPayload + readLength;
      take(link, readPayload, readLength);
      count++;
    }
  }
  store<u32>(context, at, CTX_CONSUMED);
  incrementCounter(ACKS_RECEIVED, count);
  return count;
}

/**
 * Processes the response to the link's oldest request, in any form. A `length` of 0 means that no
 * response will arrive.
 */
export function dnodeAnswer(link: u32, payload: u32, length: u32): void {
  if (linkIsOpen(link) && load<u32>(linkAddress(link), LINK_PENDING) != 0) take(link, payload, length);
}

// @ts-ignore: decorator
@inline
function isOk(payload: u32, length: u32): bool {
  return length == OK_BYTES && load<u32>(payload) == 0x0d4b4f2b && load<u8>(payload, 4) == 10;
}

/** Returns true if the payload is "+OK", a null, or exactly one complete bulk string. */
// @ts-ignore: decorator
@inline
function isUsual(payload: u32, length: u32): bool {
  if (isOk(payload, length)) return true;
  if (length < OK_BYTES || <u32>load<u8>(payload) != DOLLAR) return false;
  let pos = payload + 1;
  let bulk: u32 = 0;
  let digit = <u32>load<u8>(pos) - 48;
  while (digit < 10 && pos - payload < 10) {
    bulk = bulk * 10 + digit;
    digit = <u32>load<u8>(++pos) - 48;
  }
  const digits = pos - payload - 1;
  if (digits == 0) return length == OK_BYTES && isNull(payload);
  return (
    digits == lengthDigits(bulk) &&
    <u64>bulk + digits + 5 == <u64>length &&
    <u32>load<u16>(pos) == LINE_END &&
    <u32>load<u16>(pos + 2 + bulk) == LINE_END
  );
}

// @ts-ignore: decorator
@inline
function isNull(payload: u32): bool {
  return load<u32>(payload) == 0x0d312d24 && load<u8>(payload, 4) == 10;
}

function take(link: u32, payload: u32, length: u32): void {
  const at = linkAddress(link);
  const slot = openSlotOf(linkAwaited(at));
  linkAnswered(at);
  if (slot == 0) return;
  slotAnswered(slot, link, slotHas(slot, SLOT_WRITE) ? isOk(payload, length) : isReply(slot, payload, length));
}

/** Returns true if a response equals the local reply, which is in the slot's output stream. */
function isReply(slot: u32, payload: u32, length: u32): bool {
  const connection = slotConnection(slot);
  const begin = slotBegin(slot);
  const own = slotEnd(slot) - begin;
  if (own == length) return streamHolds(connection, begin, payload, length);
  // The three-byte RESP3 null matches a RESP2 null.
  return own == 3 && length == OK_BYTES && isNull(payload);
}
