// Coordinates GET and SET at DC_ONE and DC_QUORUM for keys whose other replicas are all Dynomite
// nodes in this datacenter. The host coordinates all other commands.
//
// The client's command is forwarded unchanged: a write to every other replica, a read to only one.
// As in Dynomite, a response counts towards the quorum if it equals the local reply. If the
// response to a read differs or is late, the host repeats the read and compares the replies of all
// replicas (see src/ring/dynomite/dnode-replicas.ts). A write fails if it does not reach a quorum.

import { changes } from "../../clock";
import { argument, argumentLength, database, DONE, LARGE } from "../../commands/command";
import { GET, run, SET } from "../../generated/commands";
import { commandSet, isBlindSet } from "../../commands/set";
import { outEnd, outNext, setOutput } from "../../reply";
import { attachmentFree } from "../waiting/attachments";
import { client, gate, gateForTurn, leaveToHost, PEERS, place, refuseMore } from "../coordinate/client";
import { MAX_RECORD_BYTES } from "../links/fan-out";
import { oneIsAsked } from "../waiting/deadlines";
import { COMMANDS_COORDINATED, incrementCounter } from "../counters";
import { countAtOnce } from "../latency";
import { LEVEL_ONE } from "../coordinate/levels";
import { isFenced, mayHaveForgotten, NO_SLOT } from "../limits";
import { requestOf } from "../waiting/requests";
import { routeMembers, setHasSelf, setReplicas } from "../coordinate/route";
import { SLOT_SELF, SLOT_WRITE, slotAttach, slotOf } from "../waiting/slot";
import { slotExpects, slotOpenFor, slotsHaveRoom } from "../waiting/slots";
import { lengthDigits } from "./dnode-frames";
import {
  DNODE_NO_ROOM,
  DNODE_NOT,
  dnodeRead,
  dnodeReaders,
  dnodeWrite,
  dnodeWriters,
} from "./dnode-links";

/** Maximum key length that Dynomite accepts, in bytes. See dnode-commands.ts. */
const MAX_KEY_BYTES: u32 = 16_319;
const MINUS: u32 = 45;
/**
 * The bytes "*0 CR LF $3 CR LF" that precede a three-letter command name. The argument count is
 * added to the "0" before the comparison.
 */
const NAME_HEADER: u64 = 0x0a0d33240a0d302a;
const NAME_HEADER_BYTES: u32 = 8;

/** Length in bytes of the command that asBulk() last found. */
let commandBytes: u32 = 0;

/**
 * Returns the start address of a command with a three-letter name, if the command has the form that
 * clients normally send: an array of fewer than ten bulk strings, with no leading zeros in the
 * lengths. Returns 0 for any other form.
 */
function asBulk(argv: u32, argc: u32): u32 {
  const begin = argument(argv, 0) - NAME_HEADER_BYTES;
  if (argc > 9 || load<u64>(begin) != NAME_HEADER + (<u64>argc << 8)) return 0;
  let bytes: u32 = 4;
  for (let i: u32 = 0; i < argc; i++) {
    const length = argumentLength(argv, i);
    bytes += length + lengthDigits(length) + 5;
  }
  const last = argc - 1;
  if (argument(argv, last) + argumentLength(argv, last) + 2 - begin != bytes) return 0;
  commandBytes = bytes;
  return begin;
}

/**
 * Runs a client's command and returns DONE, HOST, FULL or PEERS. `reply` is the address at which
 * the reply starts, and `level` is LEVEL_ONE or LEVEL_QUORUM.
 */
export function coordinateDnode(command: u32, argv: u32, argc: u32, hash: u32, reply: u32, level: u32): i32 {
  if (database != 0 || (command != GET && (command != SET || (argc != 3 && !isBlindSet(argv, argc))))) return leaveToHost();
  const key = argument(argv, 1);
  const keyLength = argumentLength(argv, 1);
  if (keyLength - 1 >= MAX_KEY_BYTES) return leaveToHost();
  if (command == SET && argumentLength(argv, 2) > MAX_RECORD_BYTES - keyLength) return leaveToHost();
  const set = routeMembers(key, keyLength);
  const bytes = asBulk(argv, argc);
  if (!setHasSelf(set) || bytes == 0) return leaveToHost();
  const replicas = setReplicas(set);
  const need: u32 = level == LEVEL_ONE ? 0 : replicas >> 1;
  const links =
    command == SET ? dnodeWriters(set, commandBytes) : need == 0 ? 0 : dnodeReaders(set, commandBytes);
  if (links == DNODE_NO_ROOM) return PEERS;
  // The host also handles the case of too few reachable replicas, because it builds the error.
  if (links == DNODE_NOT || links < need) return leaveToHost();
  const outcome =
    command == GET
      ? read(argv, argc, hash, reply, level, need, replicas, bytes)
      : write(argv, argc, hash, reply, need, replicas, bytes);
  if (outcome == DONE) incrementCounter(COMMANDS_COORDINATED, 1);
  return outcome;
}

function read(
  argv: u32,
  argc: u32,
  hash: u32,
  reply: u32,
  level: u32,
  need: u32,
  replicas: u32,
  bytes: u32,
): i32 {
  if (isFenced()) return leaveToHost();
  if (need == 0) {
    countAtOnce(level, false);
    return run(GET, argv, argc, hash);
  }
  if (!slotsHaveRoom()) return refuseMore();
  // Save the request, so that the host can repeat it if the replies differ.
  const request = requestOf(argv, argc);
  if (request == 0) return refuseMore();
  const outcome = run(GET, argv, argc, hash);
  if (outcome != DONE || <u32>load<u8>(reply) == MINUS) {
    attachmentFree(request);
    if (outcome == DONE) setOutput(reply, outEnd);
    return outcome == DONE || outcome == LARGE ? leaveToHost() : outcome;
  }
  gate();
  const handle = slotOpenFor(client, place(reply), place(outNext), need, replicas, GET, SLOT_SELF);
  slotAttach(slotOf(handle), request);
  oneIsAsked();
  dnodeRead(handle, bytes, commandBytes);
  slotExpects(handle, 1);
  return DONE;
}

function write(argv: u32, argc: u32, hash: u32, reply: u32, need: u32, replicas: u32, bytes: u32): i32 {
  if (mayHaveForgotten()) return leaveToHost();
  if (need != 0 && !slotsHaveRoom()) return refuseMore();
  const before = changes;
  const outcome = commandSet(argv, argc, hash);
  if (outcome != DONE || changes == before) return outcome;
  if (need == 0) {
    if (dnodeWrite(NO_SLOT, bytes, commandBytes) != 0) gateForTurn();
    countAtOnce(LEVEL_ONE, true);
    return DONE;
  }
  gate();
  const handle = slotOpenFor(client, place(reply), place(outNext), need, replicas, SET, SLOT_WRITE | SLOT_SELF);
  slotExpects(handle, dnodeWrite(handle, bytes, commandBytes));
  return DONE;
}
