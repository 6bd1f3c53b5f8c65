/**
 * The ring exports of `kernel.wasm` (assembly/kernel/ring/): routing, links, slots for pending
 * requests, and the reply streams of clients. Addresses are u32 in the module but are returned
 * signed, so apply `>>> 0` if they may lie above 2 GiB.
 */

import { AUX } from "../../base/layouts/frames.ts";
import { HANDLE, type RING_COUNTER } from "../../base/layouts/ring.ts";

export {
  ANSWER,
  APPLIED,
  EVENT,
  EVENT_KIND,
  LINK,
  LINK_FLAG,
  PEER_STATUS,
  RING_COUNTER,
  SELF_FLAG,
} from "../../base/layouts/ring.ts";

export interface RingKernelExports {
  /** Consumes the run that starts after STATUS.forward, and sets the `run` fields of CONTEXT. */
  gatherRun(context: number): void;
  /** Returns 1 for the number of a kernel command that has exactly one key. */
  hasOneKey(command: number, argc: number): number;
  /**
   * Allocates a region for the routing tables, whose layout is in
   * assembly/kernel/ring/coordinate/route.ts. Returns 0 if there is no memory.
   */
  ringReserve(bytes: number): number;
  /** Activates the routing tables at `address`, and frees the previous ones. */
  ringInstall(address: number): void;
  /** Sets this node's SELF_FLAG bits. */
  ringSetSelf(flags: number): void;
  /**
   * Sets the names of the declared counters. Their layout at `address` is in
   * assembly/kernel/ring/coordinate/counters.ts.
   */
  ringSetCounters(address: number): void;
  /**
   * Sets the newest stamp that this node may have acknowledged before it lost its data. See
   * RingPort.forgotten.
   */
  ringSetForgotten(stamp: bigint): void;
  /**
   * Sets the request timeout, how far ahead a stamp may be, the maximum number of slots, and the
   * number of unanswered requests at which a link accepts no more.
   */
  ringSetLimits(
    requestTimeoutMs: number,
    maxStampAheadMs: number,
    maxPending: number,
    maxLinkPending: number,
  ): void;
  /**
   * Sets how long a read that was sent to a single replica waits before it is handed to the host,
   * in ms.
   */
  ringSetRetryDelay(milliseconds: number): void;
  /** Sets the monotonic clock for deadlines, in ms. */
  ringSetClock(milliseconds: number): void;
  /** Returns the position of a key's replica set in the routing tables, or -1 without a ring. */
  ringRoute(key: number, length: number): number;

  /**
   * Starts to collect hints for members that are down or accept no requests. The hints are
   * consecutive at hintsAddress(), each a u32 link, the u32 number of the key's interval, and a
   * WRITE frame. Returns 0 if there is no memory.
   */
  hintsKeep(): number;
  hintsAddress(): number;
  /** Returns the bytes of collected hints. hintsTaken() discards them. */
  hintsLength(): number;
  hintsTaken(): void;

  /**
   * Prepares a link with an empty outbox and no pending requests. The link is not up yet. Returns
   * its address, or 0 if there is no memory.
   */
  linkOpen(link: number): number;
  /** Copies LINK_FLAG.up, fenced and doubted from `flags`. */
  linkSetFlags(link: number, flags: number): void;
  /**
   * Updates whether a link accepts requests, after each flush. `found` has LINK_FLAG.full and
   * behind as the host sees them. Returns the link's flags, which include `full` if too many
   * requests are unanswered.
   */
  linkSettle(link: number, found: number): number;
  /** Fails every pending request of a link that has closed, and drops its outbox. */
  linkDown(link: number): void;
  /**
   * Reports that a link's member has lost its data. Acknowledgements that it may have given at
   * least `ageMs` ago no longer count towards pending quorums.
   */
  slotsDoubt(link: number, ageMs: number): void;
  /**
   * Completes the outbox, including pending acknowledgements, and returns its length. The host
   * sends it and then calls linkFlushed().
   */
  linkSeal(link: number): number;
  linkFlushed(link: number): void;
  /**
   * Processes the complete frames in `length` bytes that arrived on a link. `input` lies in the
   * context's input buffer. Returns a PEER_STATUS.
   */
  peerFeed(context: number, link: number, input: number, length: number): number;
  /** Continues after PEER_STATUS.host or PEER_STATUS.outboxFull. */
  peerResume(context: number): number;
  /**
   * Answers the data request that peerFeed() has handed to the host. A request that is not answered
   * before peerResume() fails. `kind` is an ANSWER. `frame` is the address of the answer for
   * ANSWER.frame, and the error code for ANSWER.fail. Returns 0 if no answer is owed, or if the
   * outbox is full, in which case flush it and call again.
   */
  peerAnswer(link: number, kind: number, frame: number, length: number): number;

  /**
   * Prepares the link to a Dynomite node in this datacenter. Returns its address, or 0 if there is
   * no memory.
   */
  dnodeOpen(link: number): number;
  /** Fails the kernel's pending requests on a Dynomite link that has closed. */
  dnodeClose(link: number): void;
  /** Sets the id of the kernel's next request on a Dynomite link. Later ids are consecutive. */
  dnodeNextId(link: number, id: bigint): void;
  /**
   * Processes up to `most` dnode answers in their usual form, the first of which has the id
   * `first`. `input` lies in the context's input buffer, with 64 spare bytes after `length`.
   * Returns the number processed, and sets CONTEXT.consumed to their end.
   */
  dnodeAnswers(
    context: number,
    link: number,
    input: number,
    length: number,
    first: bigint,
    most: number,
  ): number;
  /**
   * Passes the answer to the kernel's oldest request on a link. A `length` of 0 means that there
   * will be no answer.
   */
  dnodeAnswer(link: number, payload: number, length: number): void;
  /**
   * Runs the requests of a Dynomite peer while they are GET or SET and their answers fit in the
   * context's output. The input is as for dnodeAnswers(). Returns the number run, and sets
   * CONTEXT.consumed to their end.
   */
  dnodeRequests(context: number, input: number, length: number): number;

  /**
   * Opens a slot for the host, which `need` acknowledgements decide, and returns its number. `tag`
   * is returned with the decision. `age` is how long the request has already waited, in ms. If
   * `holds` is 1, a replica that holds a newer version counts as an acknowledgement.
   */
  slotOpen(tag: number, need: number, age?: number, holds?: number): number;
  /**
   * Appends a data request of the host to a link's outbox. `slot` waits for the answer, or is
   * NO_SLOT. If `length` is 0, the request is only registered, and the host sends the oversized
   * frame itself, directly after the flushed outbox. Returns 0 if the outbox is full, or the link
   * is down or accepts no requests.
   */
  linkRequest(link: number, frame: number, length: number, slot: number): number;
  /**
   * Reports that all requests of a host's slot have been sent. The slot fails if they are too few
   * to decide it.
   */
  slotSeal(slot: number): void;
  /**
   * Sends the record or tombstone of a key to its other replicas. The slot is decided when `need`
   * of them hold that version or a newer one. `age` is as for slotOpen(). Returns 0 if the host
   * must send it (a collection, an oversized record or a missing key), and 2 if an outbox is full.
   */
  replicate(
    database: number,
    key: number,
    length: number,
    tag: number,
    need: number,
    age: number,
  ): number;
  /**
   * Asks the other replicas for a newer version of a key, and merges their answers. The result is
   * as for replicate().
   */
  readAround(
    database: number,
    key: number,
    length: number,
    tag: number,
    need: number,
    age: number,
  ): number;
  /**
   * Applies a record by its stamp, and returns an APPLIED code. `expiryAndNode` is packed as in a
   * record.
   */
  hostApply(
    database: number,
    key: number,
    keyLength: number,
    value: number,
    valueLength: number,
    stamp: bigint,
    expiryAndNode: bigint,
    flags: number,
  ): number;
  /** Returns 1 if hostApply() accepts the value of a state frame. Only kernel.wasm has it. */
  isValidState(value: number, length: number, stamp: bigint, node: number, expiry: bigint): number;
  /** Returns 1 if a stream accepts an element. Only kernel.wasm has it. */
  isStreamElement(name: number, nameLength: number, value: number, valueLength: number): number;
  /** Returns a stamp that is newer than every stamp issued or seen. */
  hostMint(): bigint;
  observeStamp(stamp: bigint): void;
  /** Raises the floor of a database, and immediately removes everything at or below it. */
  setFloor(database: number, stamp: bigint, node: number): void;
  /** Sets the floors of all databases to 0. A ring must never do this. */
  forgetFloors(): void;
  isTooFarAhead(stamp: bigint): number;
  /** Return the stamp and the node of a database's floor. Both are 0 if there is none. */
  floorOf(database: number): bigint;
  floorNodeOf(database: number): number;
  lastStampSeen(): bigint;
  /** Sets the longest frame that a peer may send. A longer frame closes the link. */
  ringSetMaxFrame(bytes: number): void;
  /** Returns the address of a link's fields (LINK), which never changes. */
  linkAddress(link: number): number;
  /**
   * Writes records with stamps from `minStamp` to `maxStamp` to `out` as WRITE frames. Collections
   * with later stamps are included. Start with cursor 0. `link` selects the keys of which that peer
   * in this datacenter is a replica, and ANY_LINK selects all keys. For collections, and records
   * larger than `room`, the frame has AUX_LEFT_OUT and no value, and the host replaces it. Returns
   * the next cursor, or 0 at the end.
   */
  copyWalk(
    database: number,
    cursor: number,
    minStamp: bigint,
    maxStamp: bigint,
    link: number,
    out: number,
    room: number,
  ): number;
  /**
   * Restricts copyWalk() to the records whose digest is among `count` ascending u64 values at
   * `elements`, in the leaves selected by the bitmap of 2^`bits` bits at `leaves`. Call it with
   * zeros to lift the restriction.
   */
  copyChoose(leaves: number, bits: number, elements: number, count: number): void;
  /**
   * Restricts copyWalk() to collections and to records stamped by one node. ANY_NODE lifts the
   * restriction.
   */
  copyOnlyBy(node: number): void;
  /** Restricts copyWalk() to the keys that are moving to its peer. 0 lifts the restriction. */
  copyMoving(only: number): void;
  /**
   * With 1, this node accepts writes for any key. With 0, it accepts only the keys that it holds or
   * will hold.
   */
  ringTakeAll(all: number): void;
  /**
   * Drops the records of keys that this node neither holds nor will hold, in about `slots` slots of
   * a database from `hash` on. Returns the hash at which to continue, or 0 at the end.
   */
  dropForeign(database: number, hash: number, slots: number): number;
  /** Returns the number of records that dropForeign() has dropped. */
  droppedForeign(): number;
  /** Returns the number of bytes that the last copyWalk() wrote. */
  copiedBytes(): number;
  /**
   * Returns the buffer size that copyWalk() needs if its last call could write nothing, and
   * otherwise 0.
   */
  copyNeeds(): number;
  /**
   * Returns a digest of the live entries of a database: keys, strings and expiries. `covers` adds
   * stamps (1) and the elements of the kernel's collections (2).
   */
  digest(database: number, covers: number): bigint;

  /**
   * Returns the address of the next EVENT for the host, or 0 if there is none. It is valid until
   * the next call.
   */
  nextEvent(): number;
  /** Passes the reply for a slot that an event with this ticket has handed to the host. */
  slotFulfil(slot: number, ticket: number, bytes: number, length: number): void;
  /**
   * Fails the slots that have timed out, and hands to the host the reads whose single replica is
   * slow. Returns the number of both.
   */
  expireSlots(): number;

  /** Returns 1 if a connection's replies must currently go through its stream. */
  connectionGated(connection: number): number;
  /** Appends reply bytes to a connection's stream. Returns 0 if there is no memory. */
  streamAppend(connection: number, bytes: number, length: number): number;
  /**
   * Returns the next connection with replies to send, or 0. Call it after this turn's outboxes have
   * been flushed.
   */
  nextReady(): number;
  /** Moves up to `room` bytes of released replies to `out`, and returns their number. */
  streamTake(connection: number, out: number, room: number): number;
  /** Returns the number of bytes queued in a connection's stream. */
  streamBytes(connection: number): number;
  /** Releases the replies that waited only for this turn's outboxes to be flushed. */
  turnFlushed(): void;
  /**
   * Sets the read and write consistency levels of a connection, as LEVEL numbers. A new connection
   * has level 255, which means that it is not a client of the ring.
   */
  connectionLevels(connection: number, read: number, write: number): void;
  /** Redirects by hash slot from now on. Returns the address of the bitmap of this member's slots. */
  ringUseOwnSlots(): number;
  ringCounter(index: number): number;
  /**
   * Returns a cell of the request latency histograms. Each histogram starts at (level · 2 + (1 for
   * writes)) · 20, and has 19 counts (base/histogram.ts) and the sum in µs.
   */
  ringLatency(index: number): number;
}

/** The argument of ringSetForgotten() while the stamp is not known. */
export const NOT_TOLD = 0xffff_ffff_ffff_ffffn;

/** The `slot` argument of linkRequest() when nothing waits for the answer. */
export const NO_SLOT = HANDLE.noSlot;
/** The `link` argument of peerFeed() that applies the WRITE frames of a copy without answering. */
export const NO_LINK = HANDLE.noLink;
/** The largest possible stamp. */
export const LATEST_STAMP = 0xffff_ffff_ffff_ffffn;
/** Selects all nodes in copyOnlyBy(). */
export const ANY_NODE = HANDLE.anyNode;
/** Selects all keys in copyWalk(). */
export const ANY_LINK = HANDLE.anyLink;
/** Marks a frame from copyWalk() whose value is left out, in the u16 at offset 6. */
export const AUX_LEFT_OUT = AUX.leftOut;

export type RingCounter = keyof typeof RING_COUNTER;
