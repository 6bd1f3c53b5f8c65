// The data frames of version 2 of the protocol between nodes. Their constants are defined in
// src/base/layouts/frames.ts.
//
//   header        0 u32 total length   4 u8 type   5 u8 flags (upper 4 bits) and database (lower 4)
//                 6 u16 aux
//
//   WRITE 0x10    8 u64 stamp   16 u64 expiry << 16 | node   24 u32 key length   28 key, value
//   READ  0x11    8 u64 stamp   16 u64 node   24 u32 key length   28 key
//   BATCH 0x12    8 u64 stamp   16 u64 node   24 u32 count   28 that many WRITE frames
//   FLOOR 0x13    8 u64 stamp   16 u64 node
//   ACKS  0x18    8 u32 count: acknowledges that many requests
//   STALE 0x19    8 u64 stamp   16 u64 node   24 the WRITE frame that the replica refuses
//   NEWER 0x1a    like WRITE, with the replica's newer record
//   OLDER 0x1b    8 u64 stamp   16 u64 node   24 u32 key length   28 key
//   FAIL  0x1c    8 u32 code
//   PRIOR 0x1d    8 u64 stamp   16 u64 node   24 u32 1 for a live record, 0 for a tombstone
//
// In READ, the stamp and node identify the requester's record. In STALE and OLDER, they identify
// the record that the replica holds or has held. Both are 0 if there is no record. An executor's
// BATCH has a ballot above the node (src/ring/quorum/executed-frames.ts).
//
// A NEWER frame with FRAME_OBJECT and no value goes to a member that is not a replica. It says only
// that the key holds a collection, or with FRAME_TOMBSTONE that the collection is hidden. PRIOR
// acknowledges a DEL that removed a newer record than its coordinator saw (see WRITE_SEEN_BYTES).
//
// Stamps compare as the unsigned pair (stamp, node). Requests (0x10–0x17) have no IDs: the n-th
// answer on a link belongs to the n-th request. The types 0x00–0x0f belong to the link layer, and
// 0x30 and above to the host.

import { RING } from "../../features";
import { FAIL, FRAME, FRAME_AT, FRAME_BYTES, FRAME_FIRST_OF, FRAME_FLAG, FRAME_MASK } from "../../../generated/frames";
import { recordIsTagged, TAG_BYTES } from "../../records/record";

export const FRAME_WRITE: u32 = FRAME.write;
export const FRAME_READ: u32 = FRAME.read;
export const FRAME_BATCH: u32 = FRAME.batch;
export const FRAME_FLOOR: u32 = FRAME.floor;
export const FRAME_ACKS: u32 = FRAME.acks;
export const FRAME_STALE: u32 = FRAME.stale;
export const FRAME_NEWER: u32 = FRAME.newer;
export const FRAME_OLDER: u32 = FRAME.older;
export const FRAME_FAIL: u32 = FRAME.fail;
export const FRAME_PRIOR: u32 = FRAME.prior;
/** The first frame type of the kernel's range and of the host's range. */
export const FRAME_FIRST: u32 = FRAME_FIRST_OF.kernel;
export const FRAME_HOST: u32 = FRAME_FIRST_OF.host;

/**
 * The flags of WRITE and NEWER: the key is deleted; the receiver must pass the frame on to the
 * other racks of its datacenter; the value is an encoded state; the value ends with a tag of
 * TAG_BYTES.
 */
export const FRAME_TOMBSTONE: u32 = FRAME_FLAG.tombstone;
export const FRAME_SPREAD: u32 = FRAME_FLAG.spread;
export const FRAME_OBJECT: u32 = FRAME_FLAG.object;
export const FRAME_TAGGED: u32 = FRAME_FLAG.tagged;
export const FRAME_FLAGS: u32 = FRAME_MASK.flags;
export const FRAME_DATABASE: u32 = FRAME_MASK.database;

/** The offset of the key in WRITE, READ, NEWER and OLDER, and of the first frame in a BATCH. */
export const KEY_HEADER_BYTES: u32 = FRAME_BYTES.key;
/**
 * The lengths of the header, of the fixed-size frames, and of the part of STALE before the refused
 * frame.
 */
export const FRAME_HEADER_BYTES: u32 = FRAME_BYTES.header;
export const ACKS_BYTES: u32 = FRAME_BYTES.acks;
export const FAIL_BYTES: u32 = FRAME_BYTES.fail;
export const FLOOR_BYTES: u32 = FRAME_BYTES.floor;
export const STALE_HEADER_BYTES: u32 = FRAME_BYTES.stale;
export const PRIOR_BYTES: u32 = FRAME_BYTES.prior;
/**
 * A WRITE with FRAME_TOMBSTONE has no value, or a value of this length: the u64 stamp and u16 node
 * of the record that the coordinator of a DEL saw (both 0 for none). A replica that held a newer
 * record answers PRIOR, so that the reply of DEL reflects the newest record.
 */
export const WRITE_SEEN_BYTES: u32 = 10;

/** The codes of FAIL. */
export const FAIL_FENCED: u32 = FAIL.fenced;
export const FAIL_NO_MEMORY: u32 = FAIL.noMemory;
export const FAIL_TOO_FAR_AHEAD: u32 = FAIL.tooFarAhead;
export const FAIL_NOT_A_REPLICA: u32 = FAIL.notAReplica;
export const FAIL_INTERNAL: u32 = FAIL.internal;
/** So much is queued for the requester that a possibly long answer would arrive too late. */
export const FAIL_BEHIND: u32 = FAIL.behind;
/** The disk accepts no more data. Older members treat this code like any other refusal. */
export const FAIL_NO_DISK: u32 = FAIL.noDisk;
/** Passed to slotFailed() for a link that has closed. Never sent. */
export const FAIL_LINK_DOWN: u32 = FAIL.linkDown;

// @ts-ignore: decorator
@inline
export function frameLength(frame: u32): u32 {
  return load<u32>(frame);
}
// @ts-ignore: decorator
@inline
export function frameType(frame: u32): u32 {
  return <u32>load<u8>(frame, FRAME_AT.type);
}
// @ts-ignore: decorator
@inline
export function frameFlags(frame: u32): u32 {
  return <u32>load<u8>(frame, FRAME_AT.flags) & FRAME_FLAGS;
}
// @ts-ignore: decorator
@inline
export function frameDatabase(frame: u32): u32 {
  const low = <u32>load<u8>(frame, FRAME_AT.flags) & FRAME_DATABASE;
  return RING ? low : low | ((<u32>load<u8>(frame, FRAME_AT.highDatabase) & FRAME_DATABASE) << 4);
}
/** Returns the bits that name a database in the `flags` of putHeader(). */
// @ts-ignore: decorator
@inline
export function databaseBits(database: u32): u32 {
  return RING ? database : (database & FRAME_DATABASE) | (database >> 4 << 16);
}
// @ts-ignore: decorator
@inline
export function frameStamp(frame: u32): u64 {
  return load<u64>(frame, FRAME_AT.stamp);
}
/** Returns the expiry and node of a WRITE or NEWER frame, packed as in a record. */
// @ts-ignore: decorator
@inline
export function frameExpiryAndNode(frame: u32): u64 {
  return load<u64>(frame, FRAME_AT.expiryAndNode);
}
// @ts-ignore: decorator
@inline
export function frameNode(frame: u32): u32 {
  return <u32>load<u16>(frame, FRAME_AT.node);
}
// @ts-ignore: decorator
@inline
export function frameKeyLength(frame: u32): u32 {
  return load<u32>(frame, FRAME_AT.keyLength);
}
// @ts-ignore: decorator
@inline
export function frameKey(frame: u32): u32 {
  return frame + KEY_HEADER_BYTES;
}
/** Returns the address of the value of a WRITE or NEWER frame. */
// @ts-ignore: decorator
@inline
export function frameValue(frame: u32): u32 {
  return frame + KEY_HEADER_BYTES + load<u32>(frame, FRAME_AT.keyLength);
}
// @ts-ignore: decorator
@inline
export function frameValueLength(frame: u32): u32 {
  return load<u32>(frame) - KEY_HEADER_BYTES - load<u32>(frame, FRAME_AT.keyLength);
}

/** Returns the length of the string in a WRITE or NEWER frame, without its tag. */
// @ts-ignore: decorator
@inline
export function frameStringLength(frame: u32): u32 {
  return frameValueLength(frame) - (frameFlags(frame) & FRAME_TAGGED ? TAG_BYTES : 0);
}

/** Returns FRAME_TAGGED if a record's value has a tag, and 0 otherwise. */
// @ts-ignore: decorator
@inline
export function tagFlag(record: u32): u32 {
  return recordIsTagged(record) ? FRAME_TAGGED : 0;
}

/**
 * Returns true if a NEWER frame says only that a collection exists. Such a frame can produce a
 * reply, but cannot be merged or used for a repair.
 */
// @ts-ignore: decorator
@inline
export function isUntold(frame: u32): bool {
  return (frameFlags(frame) & FRAME_OBJECT) != 0 && frameValueLength(frame) == 0;
}

/** Returns true if (stamp, node) is newer than (otherStamp, otherNode). */
// @ts-ignore: decorator
@inline
export function isNewer(stamp: u64, node: u32, otherStamp: u64, otherNode: u32): bool {
  return stamp > otherStamp || (stamp == otherStamp && node > otherNode);
}

/** Writes a frame's header. The lower 4 bits of `flags` hold the database. */
// @ts-ignore: decorator
@inline
export function putHeader(at: u32, length: u32, type: u32, flags: u32): void {
  store<u32>(at, length);
  store<u32>(at, type | (flags << 8), FRAME_AT.type);
}
