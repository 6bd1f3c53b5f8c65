// Releases a connection's decided slots (pending requests) in command order, which allows their
// replies in the connection's stream to be sent.

import {
  CONNECTION_END,
  CONNECTION_FIRST_SLOT,
  CONNECTION_LAST_SLOT,
  CONNECTION_READS,
  connectionGive,
} from "../../connection";
import { ATTACHMENT_REPLY, attachmentFind, isAttachment } from "./attachments";
import { clock, NO_SLOT } from "../limits";
import { countLatency } from "../latency";
import { LEVEL_ONE, LEVEL_QUORUM, LEVEL_SAFE } from "../coordinate/levels";
import {
  AT_NEXT,
  AT_OPENED,
  AT_WORD,
  FIVE_BITS,
  INDEX_MASK,
  REPLICAS_SHIFT,
  SLOT_SAFE,
  SLOT_SELF,
  SLOT_WRITE,
  slotAt,
  slotBegin,
  slotDetach,
  slotEnd,
  slotExtra,
  slotFree,
  slotNeed,
  slotState,
  STATE_DECIDED,
} from "./slot";
import {
  isHeldForTurn,
  markReady,
  streamClose,
  streamHasReleased,
  streamPut,
  streamRelease,
  streamSplice,
  takeReady,
} from "./streams";

/**
 * Returns the latency histogram for a client's slot. It depends on whether the command writes, and
 * on the consistency level, which is derived from the number of acknowledgements needed.
 */
// @ts-ignore: decorator
@inline
function latencyKind(slot: u32): u32 {
  const word = load<u32>(slot, AT_WORD);
  const replicas = (word >> REPLICAS_SHIFT) & FIVE_BITS;
  const need = slotNeed(slot) + (word & SLOT_SELF ? 1 : 0);
  const level = word & SLOT_SAFE ? LEVEL_SAFE : need > replicas >> 1 && replicas > 1 ? LEVEL_QUORUM : LEVEL_ONE;
  return (level << 1) | (word & SLOT_WRITE ? 1 : 0);
}

/** Releases a connection's slots up to the first undecided slot. */
function advance(connection: u32): void {
  let handle = load<u32>(connection, CONNECTION_FIRST_SLOT);
  let released = load<u32>(connection, CONNECTION_END);
  // Consecutive requests of the same kind that were opened together have the same latency, so they
  // are recorded as one run.
  let run: u32 = 0;
  let opened: u32 = 0;
  let kind: u32 = 0;
  while (handle != NO_SLOT) {
    const slot = slotAt(handle & INDEX_MASK);
    if (slotState(slot) != STATE_DECIDED) {
      released = slotBegin(slot);
      break;
    }
    const slotOpened = load<u32>(slot, AT_OPENED);
    const slotLatency = latencyKind(slot);
    if (slotOpened != opened || slotLatency != kind) {
      countLatency(kind, clock - opened, run);
      run = 0;
      opened = slotOpened;
      kind = slotLatency;
    }
    run++;
    const extra = slotExtra(slot);
    if (isAttachment(extra)) {
      const reply = attachmentFind(extra, ATTACHMENT_REPLY);
      if (reply != 0) {
        slotDetach(slot, reply);
        streamSplice(connection, reply, slotBegin(slot), slotEnd(slot));
      }
    }
    handle = load<u32>(slot, AT_NEXT);
    slotFree(slot);
  }
  if (run != 0) countLatency(kind, clock - opened, run);
  store<u32>(connection, handle, CONNECTION_FIRST_SLOT);
  if (handle == NO_SLOT) {
    store<u32>(connection, NO_SLOT, CONNECTION_LAST_SLOT);
    store<u64>(connection, 0, CONNECTION_READS);
  }
  streamRelease(connection, released);
}

/**
 * Appends reply bytes from the host to a connection's stream. Returns false and appends nothing if
 * out of memory.
 */
export function streamAppend(connection: u32, bytes: u32, length: u32): bool {
  if (!streamPut(connection, bytes, length)) return false;
  markReady(connection);
  return true;
}

/**
 * Returns the next connection that has replies to send, or 0 if there is none. Call this after the
 * turn's outboxes have been flushed and turnFlushed() has been called.
 */
export function nextReady(): u32 {
  while (true) {
    const connection = takeReady();
    if (connection == 0) return 0;
    if (isHeldForTurn(connection)) continue;
    advance(connection);
    if (streamHasReleased(connection)) return connection;
  }
}

/** Frees all slots of a connection whose client is disconnecting. */
export function slotsLeave(connection: u32): void {
  let handle = load<u32>(connection, CONNECTION_FIRST_SLOT);
  while (handle != NO_SLOT) {
    const slot = slotAt(handle & INDEX_MASK);
    handle = load<u32>(slot, AT_NEXT);
    slotFree(slot);
  }
  store<u32>(connection, NO_SLOT, CONNECTION_FIRST_SLOT);
  store<u32>(connection, NO_SLOT, CONNECTION_LAST_SLOT);
}

/** Closes a connection and discards its pending slots and replies. */
export function connectionClose(connection: u32): void {
  slotsLeave(connection);
  streamClose(connection);
  connectionGive(connection);
}
