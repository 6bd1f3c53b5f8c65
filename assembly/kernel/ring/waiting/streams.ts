// A stream buffers, in order, the replies of a connection that must wait for acknowledgements from
// other nodes or for the end of the turn. A position is the number of bytes ever appended, modulo
// 2^32. Bytes before the `released` position may be sent. If responses from other nodes change a
// reply, a splice (attachments.ts) replaces it.
//
// A stream is a linked list of 4 KiB blocks:
//
//   0  u32  next block
//   4  u32  position of the block's first byte
//   8       bytes
//
// The stream's own fields are stored in its connection (../connection.ts).

import {
  CONNECTION_END,
  CONNECTION_FIRST_BLOCK,
  CONNECTION_FIRST_SLOT,
  CONNECTION_FIRST_SPLICE,
  CONNECTION_GATE,
  CONNECTION_LAST_BLOCK,
  CONNECTION_LAST_SPLICE,
  CONNECTION_NEXT_READY,
  CONNECTION_NEXT_TURN,
  CONNECTION_RELEASED,
  CONNECTION_TAKEN,
  GATE_READY,
  GATE_TURN,
} from "../../connection";
import { sameBytes } from "../../memory/bytes";
import {
  attachmentFree,
  attachmentNext,
  attachmentsFree,
  attachmentSetNext,
  spliceBegin,
  spliceEnd,
  spliceIsSent,
  splicePlace,
  spliceTake,
} from "./attachments";
import { blockFree, blockTake } from "./blocks";
import { NO_SLOT } from "../limits";

const BLOCK_BYTES: u32 = 4096;
const HEADER_BYTES: u32 = 8;
const BODY_BYTES: u32 = BLOCK_BYTES - HEADER_BYTES;

/**
 * The heads of two linked lists: connections with replies that may be sent, and connections that
 * are waiting for the end of the turn.
 */
let firstReady: u32 = 0;
let firstTurn: u32 = 0;

export function streamsInit(): void {
  turns = 0;
  firstReady = 0;
  firstTurn = 0;
}

/** Returns true if a connection's replies must currently go through its stream. */
// @ts-ignore: decorator
@inline
export function isGated(connection: u32): bool {
  return (
    load<u32>(connection, CONNECTION_FIRST_SLOT) != NO_SLOT ||
    load<u32>(connection, CONNECTION_TAKEN) != load<u32>(connection, CONNECTION_END) ||
    (load<u8>(connection, CONNECTION_GATE) & GATE_TURN) != 0
  );
}

/** Non-inlined version of isGated(), for the host. */
export function connectionGated(connection: u32): bool {
  return isGated(connection);
}

/** Returns the number of bytes buffered in a connection's stream. */
export function streamBytes(connection: u32): u32 {
  return load<u32>(connection, CONNECTION_END) - load<u32>(connection, CONNECTION_TAKEN);
}

/** Appends bytes to a connection's stream. Returns false and appends nothing if out of memory. */
export function streamPut(connection: u32, bytes: u32, length: u32): bool {
  let end = load<u32>(connection, CONNECTION_END);
  let block = load<u32>(connection, CONNECTION_LAST_BLOCK);
  const room: u32 = block == 0 ? 0 : load<u32>(block, 4) + BODY_BYTES - end;
  if (length > room) {
    if (!extend(connection, end + room, length - room)) return false;
    if (block == 0) block = load<u32>(connection, CONNECTION_FIRST_BLOCK);
  }
  while (length != 0) {
    const offset = end - load<u32>(block, 4);
    const piece = min(length, BODY_BYTES - offset);
    memory.copy(block + HEADER_BYTES + offset, bytes, piece);
    bytes += piece;
    length -= piece;
    end += piece;
    block = load<u32>(block);
  }
  store<u32>(connection, end, CONNECTION_END);
  return true;
}

/**
 * Appends enough blocks for `bytes` bytes, starting at `position`. Returns false and appends
 * nothing if out of memory.
 */
function extend(connection: u32, position: u32, bytes: u32): bool {
  let first: u32 = 0;
  let last: u32 = 0;
  for (let covered: u32 = 0; covered < bytes; covered += BODY_BYTES) {
    const block = blockTake(BLOCK_BYTES);
    if (block == 0) {
      freeBlocks(first);
      return false;
    }
    store<u32>(block, 0);
    store<u32>(block, position + covered, 4);
    if (last == 0) first = block;
    else store<u32>(last, block);
    last = block;
  }
  const before = load<u32>(connection, CONNECTION_LAST_BLOCK);
  if (before == 0) store<u32>(connection, first, CONNECTION_FIRST_BLOCK);
  else store<u32>(before, first);
  store<u32>(connection, last, CONNECTION_LAST_BLOCK);
  return true;
}

function freeBlocks(first: u32): void {
  let block = first;
  while (block != 0) {
    const next = load<u32>(block);
    blockFree(block, BLOCK_BYTES);
    block = next;
  }
}

/** Returns the block that holds the byte at `position`. The byte must still be buffered. */
function blockAt(connection: u32, position: u32): u32 {
  let block = load<u32>(connection, CONNECTION_FIRST_BLOCK);
  while (position - load<u32>(block, 4) >= BODY_BYTES) block = load<u32>(block);
  return block;
}

/** Copies `length` buffered bytes at `position` to `out`, without consuming them. */
export function streamPeek(connection: u32, position: u32, out: u32, length: u32): void {
  let block = blockAt(connection, position);
  while (length != 0) {
    const offset = position - load<u32>(block, 4);
    const piece = min(length, BODY_BYTES - offset);
    memory.copy(out, block + HEADER_BYTES + offset, piece);
    out += piece;
    length -= piece;
    position += piece;
    block = load<u32>(block);
  }
}

/** Returns true if the `length` buffered bytes at `position` equal those at `bytes`. */
export function streamHolds(connection: u32, position: u32, bytes: u32, length: u32): bool {
  let block = blockAt(connection, position);
  while (length != 0) {
    const offset = position - load<u32>(block, 4);
    const piece = min(length, BODY_BYTES - offset);
    if (!sameBytes(block + HEADER_BYTES + offset, bytes, piece)) return false;
    bytes += piece;
    length -= piece;
    position += piece;
    block = load<u32>(block);
  }
  return true;
}

/** Overwrites the buffered byte at `position`. */
export function streamPoke(connection: u32, position: u32, byte: u32): void {
  const block = blockAt(connection, position);
  store<u8>(block + HEADER_BYTES + (position - load<u32>(block, 4)), <u8>byte);
}

/** Replaces [begin, end) with a REPLY attachment. The range must follow all earlier splices. */
export function streamSplice(connection: u32, splice: u32, begin: u32, end: u32): void {
  splicePlace(splice, begin, end);
  attachmentSetNext(splice, 0);
  const last = load<u32>(connection, CONNECTION_LAST_SPLICE);
  if (last == 0) store<u32>(connection, splice, CONNECTION_FIRST_SPLICE);
  else attachmentSetNext(last, splice);
  store<u32>(connection, splice, CONNECTION_LAST_SPLICE);
}

/** Allows all bytes before `position` to be sent. */
// @ts-ignore: decorator
@inline
export function streamRelease(connection: u32, position: u32): void {
  store<u32>(connection, position, CONNECTION_RELEASED);
}

/** Returns true if the stream has released bytes that have not been taken yet. */
// @ts-ignore: decorator
@inline
export function streamHasReleased(connection: u32): bool {
  return load<u32>(connection, CONNECTION_RELEASED) != load<u32>(connection, CONNECTION_TAKEN);
}

/** Moves up to `room` released bytes to `out`, and returns the number moved. */
export function streamTake(connection: u32, out: u32, room: u32): u32 {
  const released = load<u32>(connection, CONNECTION_RELEASED);
  let taken = load<u32>(connection, CONNECTION_TAKEN);
  let left = room;
  while (left != 0) {
    const splice = load<u32>(connection, CONNECTION_FIRST_SPLICE);
    if (splice != 0 && spliceBegin(splice) == taken) {
      const bytes = spliceTake(splice, out, left);
      out += bytes;
      left -= bytes;
      if (!spliceIsSent(splice)) break;
      taken = spliceEnd(splice);
      const next = attachmentNext(splice);
      store<u32>(connection, next, CONNECTION_FIRST_SPLICE);
      if (next == 0) store<u32>(connection, 0, CONNECTION_LAST_SPLICE);
      attachmentFree(splice);
      continue;
    }
    const bytes = min(left, (splice == 0 ? released : spliceBegin(splice)) - taken);
    if (bytes == 0) break;
    dropBlocks(connection, taken);
    streamPeek(connection, taken, out, bytes);
    taken += bytes;
    out += bytes;
    left -= bytes;
  }
  store<u32>(connection, taken, CONNECTION_TAKEN);
  dropBlocks(connection, taken);
  return room - left;
}

/** Frees the blocks before `position`, or all blocks if the stream is empty. */
function dropBlocks(connection: u32, position: u32): void {
  let block = load<u32>(connection, CONNECTION_FIRST_BLOCK);
  if (block == 0) return;
  if (position == load<u32>(connection, CONNECTION_END)) {
    freeBlocks(block);
    store<u32>(connection, 0, CONNECTION_FIRST_BLOCK);
    store<u32>(connection, 0, CONNECTION_LAST_BLOCK);
    return;
  }
  while (position - load<u32>(block, 4) >= BODY_BYTES) {
    const next = load<u32>(block);
    blockFree(block, BLOCK_BYTES);
    block = next;
  }
  store<u32>(connection, block, CONNECTION_FIRST_BLOCK);
}

/** Frees the stream of a closing connection, and removes the connection from both lists. */
export function streamClose(connection: u32): void {
  freeBlocks(load<u32>(connection, CONNECTION_FIRST_BLOCK));
  attachmentsFree(load<u32>(connection, CONNECTION_FIRST_SPLICE));
  const gate = <u32>load<u8>(connection, CONNECTION_GATE);
  if (gate & GATE_READY) firstReady = without(connection, firstReady, CONNECTION_NEXT_READY);
  if (gate & GATE_TURN) firstTurn = without(connection, firstTurn, CONNECTION_NEXT_TURN);
}

/**
 * Removes a connection from a linked list and returns the new head. `field` is the offset of the
 * list's next pointer.
 */
function without(connection: u32, first: u32, field: u32): u32 {
  const next = load<u32>(connection + field);
  if (first == connection) return next;
  let at = first;
  while (load<u32>(at + field) != connection) at = load<u32>(at + field);
  store<u32>(at + field, next);
  return first;
}

// ---- Ready connections ----

/** Marks a connection as ready to send, because its first slot is decided or it has no slots. */
// @ts-ignore: decorator
@inline
export function markReady(connection: u32): void {
  const gate = <u32>load<u8>(connection, CONNECTION_GATE);
  if (gate & GATE_READY) return;
  store<u8>(connection, <u8>(gate | GATE_READY), CONNECTION_GATE);
  store<u32>(connection, firstReady, CONNECTION_NEXT_READY);
  firstReady = connection;
}

/** Removes and returns the next connection marked by markReady(), or 0 if there is none. */
// @ts-ignore: decorator
@inline
export function takeReady(): u32 {
  const connection = firstReady;
  if (connection == 0) return 0;
  firstReady = load<u32>(connection, CONNECTION_NEXT_READY);
  store<u8>(connection, load<u8>(connection, CONNECTION_GATE) & <u8>~GATE_READY, CONNECTION_GATE);
  return connection;
}

/** Delays a connection's replies until the turn's outboxes have been flushed. */
// @ts-ignore: decorator
@inline
export function holdForTurn(connection: u32): void {
  const gate = <u32>load<u8>(connection, CONNECTION_GATE);
  if (gate & GATE_TURN) return;
  store<u8>(connection, <u8>(gate | GATE_TURN), CONNECTION_GATE);
  store<u32>(connection, firstTurn, CONNECTION_NEXT_TURN);
  firstTurn = connection;
}

/** Returns true if a connection is waiting for the end of the turn. */
// @ts-ignore: decorator
@inline
export function isHeldForTurn(connection: u32): bool {
  return (load<u8>(connection, CONNECTION_GATE) & GATE_TURN) != 0;
}

/** The number of turns whose outboxes have been flushed, modulo 2^32. */
export let turns: u32 = 0;

/** Marks the connections that were waiting for this turn's outboxes to be flushed as ready. */
export function turnFlushed(): void {
  turns++;
  while (firstTurn != 0) {
    const connection = firstTurn;
    firstTurn = load<u32>(connection, CONNECTION_NEXT_TURN);
    store<u8>(connection, load<u8>(connection, CONNECTION_GATE) & <u8>~GATE_TURN, CONNECTION_GATE);
    markReady(connection);
  }
}
