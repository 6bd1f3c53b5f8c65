// Coordinates single-key commands on keys that this node is a replica of.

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
  // The number of other replicas that must answer.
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
  // A safe read of a moving range must also be held by a quorum of the new replicas.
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
 * Reads at DC_SAFE_QUORUM. The request is stored, because a replica may answer with a record that
 * only the host can write back.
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

/** Runs SET, a similar blind write, or DEL of one key. */
export function blind(command: u32, argv: u32, argc: u32, hash: u32, reply: u32, level: u32): i32 {
  const key = argument(argv, 1);
  const keyLength = argumentLength(argv, 1);
  const writes = load<u8>(ringKinds + command) != DELETE;
  const valueLength = writes ? argumentLength(argv, command == SET ? 2 : 3) : 10;
  if (keyLength > MAX_RECORD_BYTES || valueLength > MAX_RECORD_BYTES - keyLength) return leaveToHost();
  const set = routeMembers(key, keyLength);
  // An additional owner of a moving range applies the write itself, and counts as a replica does.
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
 * Handles a write whose result depends on the current value, and which must run at the key's
 * executor. Before the switch, the kernel runs it only at DC_ONE. At higher levels the host must
 * first read a quorum, or the write could replace an acknowledged write that this node has missed.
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
 * Returns an upper bound for the size of the key and value after a command. Returns more than
 * MAX_RECORD_BYTES if the command may change a collection.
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
  // Any other command may keep the current value and append its arguments.
  let added: u64 = 0;
  for (let i: u32 = 1; i < argc; i++) added += argumentLength(argv, i);
  const record = findKey(argv, 1, hash);
  if (record == 0) return added;
  return isMerged(record) ? u64.MAX_VALUE : added + recordBodyLength(record);
}

/** An upper bound for the length of an integer in decimal. */
const INTEGER_BYTES: u64 = 24;

/** Sends the record that a command has written to the other replicas, and gates the reply. */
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
