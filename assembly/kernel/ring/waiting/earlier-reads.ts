// Reads that wait for other nodes, and what the same client writes behind them. A replica answers
// both in their order; but one that is late may have got the later write from elsewhere, and one
// that is asked in the place of another has it already. That must not be the reply of the read:
//
// - The first replica that gets the later write has answered the read before. So where one answer
//   decides it, of two or more, those of the others do not count that have the write already: the
//   read notes which of this node's writes are later.
// - Else the later write waits: it is the host's, which begins it when the replies before it have
//   left.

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
 * How old a write may be to be later than a read that waits, in ms: the mark of a stamp comes again
 * after twice that.
 */
const RECENT_MS: u64 = 10_000;

/**
 * Notes what the client's slot reads, which has no attachments yet. `hasSpare`: one of the others
 * decides it, and there are more.
 */
export function slotReads(handle: u32, hash: u32, hasSpare: bool): void {
  slotSetMark(slotOf(handle), hasSpare ? stampMark(lastStamp) : keyMark(database, hash));
  if (!hasSpare) noteRead(hash);
}

/** Has what the client writes at a key wait for its replies: 64 bits say which keys that may be. */
export function noteRead(hash: u32): void {
  store<u64>(client, load<u64>(client, CONNECTION_READS) | ((<u64>1) << hash), CONNECTION_READS);
}

/** Odd, as the end of a slot's attachments must be. */
// @ts-ignore: decorator
@inline
function stampMark(stamp: u64): u32 {
  return ((<u32>stamp) << 1) | 1;
}

/**
 * Whether a record that a replica answers to a slot was written here after the slot's read, and
 * others can decide that.
 */
export function isWrittenSince(slot: u32, frame: u32): bool {
  if (frameNode(frame) != nodeIndex || slotKind(slot) != KIND_CLIENT || slotHas(slot, SLOT_WRITE)) return false;
  // Others have the mark of their key.
  if (!slotHas(slot, SLOT_SELF) || slotNeed(slot) != 1) return false;
  let mark = slotExtra(slot);
  while (isAttachment(mark)) mark = attachmentNext(mark);
  const stamp = frameStamp(frame);
  if (mark == 0 || stamp + (RECENT_MS << 16) < now << 16) return false;
  return <i32>(stampMark(stamp) - mark) > 0 && !slotIsLost(slot);
}

/**
 * Whether a read of a key waits that the client's command writes: argv[1] or, where it takes
 * `several`, all that follow.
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
