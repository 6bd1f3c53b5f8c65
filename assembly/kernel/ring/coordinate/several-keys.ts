// Coordinates commands on several keys, if this node is a replica of all of them.

import { lastStamp, nodeIndex } from "../../clock";
import { argument, argumentLength, database, DONE, findKey, hashOf } from "../../commands/command";
import { MGET, MSET } from "../../generated/commands";
import { recordNode, recordStamp } from "../../records/record";
import { outNext } from "../../reply";
import { ordersWrites } from "../../ring-format";
import { hasStates } from "../../table/states";
import { slotRecord, tableFind } from "../../table/table";
import { countAtOnce } from "../latency";
import { isFenced, NO_SLOT } from "../limits";
import {
  framesSent,
  MAX_COMMAND_BYTES,
  NO_ROOM,
  readableLinks,
  sendRead,
  sendRecord,
  writableLinks,
} from "../links/fan-out";
import { writeBytes } from "../links/record-frames";
import { attachmentBody, attachmentFree } from "../waiting/attachments";
import { noteRead, slotReads } from "../waiting/earlier-reads";
import { keyMark, marksOf, putMark } from "../waiting/marks";
import { keyIsAlive, keysOf } from "../waiting/requests";
import { PART, SLOT_CAREFUL, SLOT_MULTI, SLOT_SELF, SLOT_WRITE, slotAttach, slotOf } from "../waiting/slot";
import { slotExpects, slotOpenFor, slotsHaveRoom } from "../waiting/slots";
import { client, gate, gateForTurn, leaveToExecutor, leaveToHost, noteWritten, PEERS, place, refuse, refuseMore } from "./client";
import { hasObject, othersToWrite, ownShare, refuseWrite, runHere, unlessFull } from "./here";
import { LEVEL_ONE, LEVEL_SAFE } from "./levels";
import { haveSameMembers, routeMembers, setBeside, setHasSelf, setReplicas } from "./route";

/**
 * Returns the set of the keys argv[1], argv[1 + step] and so on, and sets `manyBytes` to the total
 * size of their frames. Returns 0 if the host must split the command: if this node is not a replica
 * of every key, or if the keys have different replicas at a level above DC_ONE.
 */
function commonSet(argv: u32, argc: u32, step: u32, level: u32): u32 {
  const first = routeMembers(argument(argv, 1), argumentLength(argv, 1));
  manyBytes = 0;
  for (let i: u32 = 1; i < argc; i += step) {
    const keyLength = argumentLength(argv, i);
    const set = routeMembers(argument(argv, i), keyLength);
    if (!setHasSelf(set) || (level != LEVEL_ONE && !haveSameMembers(first, set))) return 0;
    manyBytes += <u64>writeBytes(0, 0) + keyLength + (step == 2 ? argumentLength(argv, i + 1) : 0);
  }
  return first;
}

let manyBytes: u64 = 0;

export function readMany(command: u32, argv: u32, argc: u32, reply: u32, level: u32): i32 {
  const set = commonSet(argv, argc, 1, level);
  if (set == 0 && command == MGET && ordersWrites && level != LEVEL_ONE) return leaveToExecutor();
  if (set == 0 || isFenced() || level == LEVEL_SAFE) return leaveToHost();
  const replicas = setReplicas(set);
  const need: u32 = level == LEVEL_ONE ? 0 : replicas >> 1;
  if (need == 0) {
    countAtOnce(level, false);
    return runHere(command, argv, argc, 0);
  }
  if (manyBytes > MAX_COMMAND_BYTES) return leaveToHost();
  if (hasStates) for (let i: u32 = 1; i < argc; i++) if (hasObject(argv, i, hashOf(argv, i))) return leaveToExecutor();
  const up = readableLinks(set, <u32>manyBytes);
  if (up == NO_ROOM) return PEERS;
  if (up < need) return refuse(need + 1, replicas, 1);
  if (!slotsHaveRoom()) return refuseMore();
  const keys = keysOf(argv, argc);
  if (keys == 0) return refuseMore();
  const outcome = runHere(command, argv, argc, 0);
  if (outcome != DONE) {
    attachmentFree(keys);
    return outcome;
  }
  gate();
  const flags = SLOT_SELF | SLOT_MULTI | SLOT_CAREFUL;
  const handle = slotOpenFor(client, place(reply), place(outNext), need, replicas, command, flags);
  const hasSpare = need == 1 && up > 1;
  slotReads(handle, hashOf(argv, 1), hasSpare);
  slotAttach(slotOf(handle), keys);
  let at = attachmentBody(keys) + 4;
  for (let i: u32 = 1; i < argc; i++) {
    const hash = hashOf(argv, i);
    if (!hasSpare) noteRead(hash);
    at = keyIsAlive(at, findKey(argv, i, hash) != 0);
    const waiting = i + 1 < argc ? handle | PART : handle;
    const sent = sendRead(set, waiting, database, hash, argument(argv, i), argumentLength(argv, i));
    slotExpects(handle, sent);
  }
  return DONE;
}

/** Runs MSET, or DEL of several keys at DC_ONE. */
export function writeMany(command: u32, argv: u32, argc: u32, reply: u32, level: u32): i32 {
  const step: u32 = command == MSET ? 2 : 1;
  const set = commonSet(argv, argc, step, level);
  if (set == 0 || manyBytes > MAX_COMMAND_BYTES) return leaveToHost();
  const need = othersToWrite(level, set);
  for (let i: u32 = 1; i < argc; i += step) {
    const keySet = level == LEVEL_ONE ? routeMembers(argument(argv, i), argumentLength(argv, i)) : set;
    const up = writableLinks(keySet, <u32>manyBytes);
    if (up == NO_ROOM) return PEERS;
    if (up < need) return refuseWrite(set);
    if (level != LEVEL_ONE) break;
  }
  const marks = need != 0 && slotsHaveRoom() ? marksOf(argc / step) : 0;
  if (need != 0 && marks == 0) return refuseMore();
  const before = lastStamp;
  const outcome = runHere(command, argv, argc, 0);
  // If memory ran out, only the first keys were written.
  let last: u32 = 0;
  if (outcome == DONE) for (let i: u32 = 1; i < argc; i += step) if (written(argv, i, before) != 0) last = i;
  if (last == 0) {
    if (marks != 0) attachmentFree(marks);
    return unlessFull(outcome, reply);
  }
  let handle = NO_SLOT;
  if (need != 0) {
    gate();
    const flags = SLOT_WRITE | SLOT_MULTI | SLOT_CAREFUL | ownShare(need, set);
    const replicas = setReplicas(set) + setBeside(set);
    handle = slotOpenFor(client, place(reply), place(outNext), need, replicas, command, flags);
    slotAttach(slotOf(handle), marks);
  }
  let frames: u32 = 0;
  for (let i: u32 = 1; i <= last; i += step) {
    const record = written(argv, i, before);
    if (record == 0) continue;
    if (need != 0) putMark(marks, keyMark(database, hashOf(argv, i)));
    const key = argument(argv, i);
    const keyLength = argumentLength(argv, i);
    const keySet = level == LEVEL_ONE ? routeMembers(key, keyLength) : set;
    noteWritten(keySet);
    const waiting = need != 0 && i != last ? handle | PART : handle;
    const sent = sendRecord(keySet, waiting, database, record, key, keyLength, 0);
    if (need != 0) slotExpects(handle, sent);
    frames += framesSent;
  }
  if (need == 0) {
    if (frames != 0) gateForTurn();
    countAtOnce(level, true);
  }
  return DONE;
}

/**
 * Returns the record or tombstone of argv[index] if this node wrote it after the stamp `before`,
 * and 0 otherwise.
 */
function written(argv: u32, index: u32, before: u64): u32 {
  const slot = tableFind(database, hashOf(argv, index), argument(argv, index), argumentLength(argv, index));
  if (slot == 0) return 0;
  const record = slotRecord(slot);
  return recordStamp(record) > before && recordNode(record) == nodeIndex ? record : 0;
}
