// Commands on one key that this node is a replica of.

import { changes } from "../../clock";
import { argument, argumentLength, database, DONE, findKey, LARGE } from "../../commands/command";
import { commandSet } from "../../commands/set";
import { DECR, DECRBY, DELETE, GETDEL, GETSET, INCR, INCRBY, ringKinds, SET, SETNX } from "../../generated/commands";
import { isMerged, recordBodyLength } from "../../records/record";
import { outNext } from "../../reply";
import { hasAllTypes } from "../../ring-format";
import { writtenRecord } from "../../table/written";
import { countAtOnce } from "../latency";
import { isFenced, NO_SLOT } from "../limits";
import {
  framesSent,
  isExecutor,
  MAX_RECORD_BYTES,
  NO_ROOM,
  noteSeen,
  readableLinks,
  seenRecord,
  sendRead,
  sendRecord,
  writableLinks,
} from "../links/fan-out";
import { writeBytes } from "../links/record-frames";
import { attachmentFree } from "../waiting/attachments";
import { slotReads } from "../waiting/earlier-reads";
import { keyMark, slotSetMark } from "../waiting/marks";
import { requestOf } from "../waiting/requests";
import { SLOT_SAFE, SLOT_SELF, SLOT_WRITE, slotAttach, slotOf } from "../waiting/slot";
import { slotExpects, slotOpenFor, slotsHaveRoom } from "../waiting/slots";
import { client, FORWARD, gate, gateForTurn, leaveToExecutor, leaveToHost, noteWritten, PEERS, place, refuse, refuseMore } from "./client";
import { readElsewhere, writeElsewhere } from "./elsewhere";
import { hasObject, othersToWrite, ownShare, refuseWrite, runHere, unlessFull } from "./here";
import { LEVEL_ONE, LEVEL_SAFE } from "./levels";
import { routeMembers, routeSet, setAllBeside, setHasSelf, setMoves, setReplicas, setSelfBeside } from "./route";

export function read(command: u32, argv: u32, argc: u32, hash: u32, reply: u32, level: u32): i32 {
  const key = argument(argv, 1);
  const keyLength = argumentLength(argv, 1);
  const set = routeMembers(key, keyLength);
  if (!setHasSelf(set) || isFenced()) return readElsewhere(command, argv, argc, hash, set, reply, level);
  const replicas = setReplicas(set);
  // Others that must answer.
  const need: u32 = level == LEVEL_ONE ? 0 : replicas >> 1;
  if (need == 0) {
    countAtOnce(level, false);
    return runHere(command, argv, argc, hash);
  }
  if (keyLength > MAX_RECORD_BYTES) return leaveToHost();
  if (hasObject(argv, 1, hash)) return leaveToExecutor();
  const up = readableLinks(set, writeBytes(keyLength, 0));
  if (up == NO_ROOM) return PEERS;
  if (up < need) return refuse(need + 1, replicas, 1);
  if (!slotsHaveRoom()) return refuseMore();
  // What a quorum is to hold, it must hold among the next replicas, too.
  if (level == LEVEL_SAFE && setMoves(set)) return leaveToHost();
  const hasSpare = need == 1 && up > 1;
  if (level == LEVEL_SAFE) return readSafely(command, argv, argc, hash, reply, set, need, hasSpare);
  const outcome = runHere(command, argv, argc, hash);
  if (outcome != DONE) return outcome == LARGE ? leaveToHost() : outcome;
  gate();
  const flags = SLOT_SELF;
  const handle = slotOpenFor(client, place(reply), place(outNext), need, replicas, command, flags);
  slotReads(handle, hash, hasSpare);
  slotExpects(handle, sendRead(set, handle, database, hash, key, keyLength));
  return DONE;
}

/**
 * DC_SAFE_QUORUM: the request is kept, because what replicas answer may be more than the kernel
 * writes back.
 */
function readSafely(
  command: u32,
  argv: u32,
  argc: u32,
  hash: u32,
  reply: u32,
  set: u32,
  need: u32,
  hasSpare: bool,
): i32 {
  const record = findKey(argv, 1, hash);
  if (record != 0 && recordBodyLength(record) > MAX_RECORD_BYTES) return leaveToHost();
  const request = requestOf(argv, argc);
  if (request == 0) return refuseMore();
  const outcome = runHere(command, argv, argc, hash);
  if (outcome != DONE) {
    attachmentFree(request);
    return outcome;
  }
  gate();
  const flags = SLOT_SELF | SLOT_SAFE;
  const handle = slotOpenFor(client, place(reply), place(outNext), need, setReplicas(set), command, flags);
  slotReads(handle, hash, hasSpare);
  slotAttach(slotOf(handle), request);
  slotExpects(handle, sendRead(set, handle, database, hash, argument(argv, 1), argumentLength(argv, 1)));
  return DONE;
}

/** SET and its kind, DEL of one key. */
export function blind(command: u32, argv: u32, argc: u32, hash: u32, reply: u32, level: u32): i32 {
  const key = argument(argv, 1);
  const keyLength = argumentLength(argv, 1);
  const writes = load<u8>(ringKinds + command) != DELETE;
  const valueLength = writes ? argumentLength(argv, command == SET ? 2 : 3) : 10;
  if (keyLength > MAX_RECORD_BYTES || valueLength > MAX_RECORD_BYTES - keyLength) return leaveToHost();
  const set = routeMembers(key, keyLength);
  // Beside the replicas this node takes the write itself, and counts as they do.
  const takes = setHasSelf(set) || (level != LEVEL_ONE && setSelfBeside(set));
  if (!takes) return writeElsewhere(command, argv, argc, hash, set, reply, level);
  const need = othersToWrite(level, set);
  const up = writableLinks(set, writeBytes(keyLength, valueLength));
  if (up == NO_ROOM) return PEERS;
  if (up < need) return refuseWrite(set);
  if (need != 0 && !slotsHaveRoom()) return refuseMore();
  if (!writes) noteSeen(database, hash, key, keyLength);
  const before = changes;
  const outcome = command == SET ? commandSet(argv, argc, hash) : runHere(command, argv, argc, hash);
  if (outcome != DONE || changes == before) return unlessFull(outcome, reply);
  return replicate(command, set, need, key, keyLength, hash, reply, !writes && need != 0 ? seenRecord : 0);
}

/**
 * Commands whose outcome depends on what is there: at the key's executor, of which only one is
 * there at a time. Above DC_ONE the newest of a quorum must be here before they run, or they would
 * replace an acknowledged write that this node has missed with a newer stamp: the host reads it.
 */
export function effect(command: u32, argv: u32, argc: u32, hash: u32, reply: u32, level: u32): i32 {
  if (hasAllTypes) return FORWARD;
  const key = argument(argv, 1);
  const keyLength = argumentLength(argv, 1);
  const set = routeSet(key, keyLength);
  if (!setHasSelf(set) || isFenced() || !isExecutor(set)) return leaveToHost();
  if (level != LEVEL_ONE && setReplicas(set) > 1) return leaveToHost();
  const bytes = bytesAfter(command, argv, argc, hash);
  if (bytes > MAX_RECORD_BYTES) return leaveToHost();
  if (writableLinks(set, writeBytes(keyLength, <u32>bytes)) == NO_ROOM) return PEERS;
  const before = changes;
  const outcome = runHere(command, argv, argc, hash);
  if (outcome != DONE || changes == before) return unlessFull(outcome, reply);
  return replicate(command, set, 0, key, keyLength, hash, reply, 0);
}

/**
 * Most bytes of the key and the value after a command has run; more than MAX_RECORD_BYTES for an
 * object that it may change.
 */
function bytesAfter(command: u32, argv: u32, argc: u32, hash: u32): u64 {
  const keyLength = <u64>argumentLength(argv, 1);
  switch (command) {
    case SET:
    case SETNX:
    case GETSET:
      return keyLength + argumentLength(argv, 2);
    case INCR:
    case DECR:
    case INCRBY:
    case DECRBY:
    case GETDEL:
      return keyLength + INTEGER_BYTES;
  }
  // Any other may keep what is there and add what it is given.
  let added: u64 = 0;
  for (let i: u32 = 1; i < argc; i++) added += argumentLength(argv, i);
  const record = findKey(argv, 1, hash);
  if (record == 0) return added;
  return isMerged(record) ? u64.MAX_VALUE : added + recordBodyLength(record);
}

/** Most characters of an integer, with some to spare. */
const INTEGER_BYTES: u64 = 24;

/** Sends what a command has made of its key, and has its reply wait. */
// @ts-ignore: decorator
@inline
function replicate(
  command: u32,
  set: u32,
  need: u32,
  key: u32,
  keyLength: u32,
  hash: u32,
  reply: u32,
  saw: u32,
): i32 {
  const record = writtenRecord;
  if (record == 0) return DONE;
  noteWritten(set);
  if (need == 0) {
    sendRecord(set, NO_SLOT, database, record, key, keyLength, saw);
    if (framesSent != 0) gateForTurn();
    countAtOnce(LEVEL_ONE, true);
    return DONE;
  }
  gate();
  const replicas = setReplicas(set) + setAllBeside(set);
  const flags = SLOT_WRITE | ownShare(need, set);
  const handle = slotOpenFor(client, place(reply), place(outNext), need, replicas, command, flags);
  slotSetMark(slotOf(handle), keyMark(database, hash));
  slotExpects(handle, sendRecord(set, handle, database, record, key, keyLength, saw));
  return DONE;
}
