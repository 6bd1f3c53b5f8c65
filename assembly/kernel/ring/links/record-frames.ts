// Encodes the table's records as frames, for links, disks and change streams.

import { AUX, FRAME_AT } from "../../../generated/frames";
import { isPastGrace } from "../../counters/dropped";
import { COUNTER_STATE_BYTES, putCounterState, recordBlock, recordBlockLength, setCounterDigest } from "../../counters/record";
import { RING } from "../../features";
import { copyCalled } from "../../memory/bytes";
import {
  FLAG_OBJECT,
  FLAG_TOMBSTONE,
  isMerged,
  recordBodyLength,
  recordExpiry,
  recordExpiryAndNode,
  recordFlags,
  recordKey,
  recordKeyLength,
  recordNode,
  recordStamp,
  recordValue,
  recordValueLength,
} from "../../records/record";
import { DIGEST_AT, stateOf } from "../../records/state";
import { databaseBits, FRAME_OBJECT, FRAME_TOMBSTONE, FRAME_WRITE, KEY_HEADER_BYTES, putHeader, tagFlag } from "./frames";

/**
 * In the `aux` field of a WRITE: the frame has the key and the stamp, but not the value. Such a
 * frame is never sent on a link.
 */
export const AUX_LEFT_OUT: u32 = AUX.leftOut;

/** Returns the length of a WRITE or NEWER frame. */
// @ts-ignore: decorator
@inline
export function writeBytes(keyLength: u32, valueLength: u32): u32 {
  return KEY_HEADER_BYTES + keyLength + valueLength;
}

/** Writes a record as a frame of `bytes` bytes. The frame may end before the value. */
export function putHeld(at: u32, bytes: u32, type: u32, flags: u32, record: u32): void {
  putHeader(at, bytes, type, flags);
  if (RING) {
    // Stamp, expiry, node and key length have the same layout in a record and in a frame.
    memory.copy(at + 8, record + 8, 20);
  } else {
    store<u64>(at, recordStamp(record), FRAME_AT.stamp);
    store<u64>(at, recordExpiryAndNode(record), FRAME_AT.expiryAndNode);
    store<u32>(at, recordKeyLength(record), FRAME_AT.keyLength);
  }
  // In both, the value directly follows the key.
  copyCalled(at + KEY_HEADER_BYTES, recordKey(record), bytes - KEY_HEADER_BYTES);
}

/**
 * Returns the length of a record's frame. The value is left out if it is a collection, or if the
 * frame would exceed `room` bytes.
 */
export function frameBytes(record: u32, room: u32): u32 {
  const keyLength = recordKeyLength(record);
  if (recordFlags(record) & FLAG_OBJECT) return writeBytes(keyLength, 0);
  const bytes = wholeFrameBytes(record);
  return bytes > room ? writeBytes(keyLength, 0) : bytes;
}

/** Writes the WRITE frame of a record. `bytes` is the result of frameBytes(). */
export function putWrite(at: u32, record: u32, bytes: u32, database: u32): void {
  const flags = recordFlags(record);
  const head = writeBytes(recordKeyLength(record), 0);
  const leftOut = (flags & FLAG_OBJECT) != 0 || bytes != wholeFrameBytes(record);
  let frameFlags: u32 = flags & FLAG_TOMBSTONE ? FRAME_TOMBSTONE : 0;
  if (flags & FLAG_OBJECT || isMerged(record)) frameFlags = FRAME_OBJECT;
  // A value that is left out has no tag either.
  else if (!leftOut) frameFlags |= tagFlag(record);
  putHeld(at, isMerged(record) ? head : bytes, FRAME_WRITE, frameFlags | databaseBits(database), record);
  if (leftOut) {
    store<u8>(at, <u8>AUX_LEFT_OUT, FRAME_AT.aux);
  } else if (isMerged(record)) {
    store<u32>(at, bytes);
    const length = recordValueLength(record);
    const hasValue = length != 0 || !(flags & FLAG_TOMBSTONE);
    putCounterState(at + head, recordStamp(record), recordNode(record), hasValue, recordValue(record), length, recordBlock(record), recordBlockLength(record));
    if (isPastGrace(recordExpiry(record))) setCounterDigest(at + head, load<u64>(stateOf(record), DIGEST_AT));
  }
}

/** Returns the length of the frame of a string, a counter string or a tombstone, with its value. */
export function wholeFrameBytes(record: u32): u32 {
  const counterBytes = isMerged(record) ? COUNTER_STATE_BYTES + recordBlockLength(record) : 0;
  return writeBytes(recordKeyLength(record), recordBodyLength(record) + counterBytes);
}
