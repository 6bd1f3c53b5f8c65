// Prevents a pending read from returning a write that the same client sent after the read.
//
// A replica answers the two commands in order. However, a slow replica may receive the later write
// from another node first, and a replica that is asked as a fallback already has the write. There
// are two cases:
//
// - The read needs one response and was sent to two or more replicas. The first replica that
//   receives the later write has already answered the read, so responses that contain the write can
//   be ignored. The slot records this node's latest stamp to recognize them.
// - Otherwise, the later write is delayed. It is passed to the host, which starts it after the
//   earlier replies have been sent.

import { lastStamp, nodeIndex, now } from "../../clock";
import { database, hashOf } from "../../commands/command";
import { CONNECTION_FIRST_SLOT, CONNECTION_READS } from "../../connection";
import { MSET } from "../../generated/commands";
import { client } from "../coordinate/client";
import { NO_SLOT } from "../limits";
import { frameNode, frameStamp } from "../links/frames";
import { attachmentNext, isAttachment } from "./attachments";
import { slotIsLost } from "./lost-answers";
import { keyMark, slotHasKey, slotSetMark } from "./marks";
import { AT_NEXT, INDEX_MASK, KIND_CLIENT, SLOT_SELF, SLOT_WRITE, slotAt, slotExtra, slotHas, slotKind, slotNeed, slotOf } from "./slot";

/**
 * The maximum age, in ms, of a write that can be considered later than a pending read. Stamp marks
 * wrap around, so they can only be compared over a limited time.
 */
const RECENT_MS: u64 = 10_000;

/**
 * Records what a client's slot reads. The slot must have no attachments yet. `hasSpare` is true if
 * one remote response decides the read and more than one replica is asked.
 */
export function slotReads(handle: u32, hash: u32, hasSpare: bool): void {
  slotSetMark(slotOf(handle), hasSpare ? stampMark(lastStamp) : keyMark(database, hash));
  if (!hasSpare) noteRead(hash);
}

/**
 * Records a pending read of a key, so that the client's writes to that key wait for earlier
 * replies. The connection stores the keys in a 64-bit filter, which can give false positives.
 */
export function noteRead(hash: u32): void {
  store<u64>(client, load<u64>(client, CONNECTION_READS) | ((<u64>1) << hash), CONNECTION_READS);
}

/** Returns the mark of a stamp. A mark is odd because it terminates a slot's attachment list. */
// @ts-ignore: decorator
@inline
function stampMark(stamp: u64): u32 {
  return ((<u32>stamp) << 1) | 1;
}

/**
 * Returns true if a record in a response was written by this node after the slot's read, and the
 * other responses can still decide the read.
 */
export function isWrittenSince(slot: u32, frame: u32): bool {
  if (frameNode(frame) != nodeIndex || slotKind(slot) != KIND_CLIENT || slotHas(slot, SLOT_WRITE)) return false;
  // All other slots store the mark of their key, not of a stamp.
  if (!slotHas(slot, SLOT_SELF) || slotNeed(slot) != 1) return false;
  let mark = slotExtra(slot);
  while (isAttachment(mark)) mark = attachmentNext(mark);
  const stamp = frameStamp(frame);
  if (mark == 0 || stamp + (RECENT_MS << 16) < now << 16) return false;
  return <i32>(stampMark(stamp) - mark) > 0 && !slotIsLost(slot);
}

/**
 * Returns true if the client's command writes a key for which the client has a pending read. The
 * key is argv[1]. If `several` is true, all of the command's keys are checked.
 */
// @ts-ignore: decorator
@inline
export function overtakesRead(command: u32, argv: u32, argc: u32, several: bool): bool {
  return load<u64>(client, CONNECTION_READS) != 0 && findRead(command, argv, argc, several);
}

function findRead(command: u32, argv: u32, argc: u32, several: bool): bool {
  const step: u32 = command == MSET ? 2 : 1;
  const end: u32 = several ? argc : 2;
  for (let i: u32 = 1; i < end; i += step) if (isRead(hashOf(argv, i))) return true;
  return false;
}

function isRead(hash: u32): bool {
  if (((load<u64>(client, CONNECTION_READS) >> hash) & 1) == 0) return false;
  const mark = keyMark(database, hash);
  let next = load<u32>(client, CONNECTION_FIRST_SLOT);
  while (next != NO_SLOT) {
    const slot = slotAt(next & INDEX_MASK);
    if (!slotHas(slot, SLOT_WRITE) && slotHasKey(slot, mark)) return true;
    next = load<u32>(slot, AT_NEXT);
  }
  return false;
}
