// Commands of clients whose other replicas are all Dynomite nodes in this datacenter: GET and SET
// at DC_ONE and DC_QUORUM. The others get the command as it came, a read one of them alone, and an
// answer counts where it is the same as the reply here, as the C engine counts. A read that finds
// another reply, or waits too long for it, is asked again by the host, which compares all replies
// (src/ring/dynomite/dnode-replicas.ts states the rules); a write has failed without a quorum.
// Everything else is the host's.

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

/** Longest key that Dynomite takes, in bytes: see dnode-commands.ts. */
const MAX_KEY_BYTES: u32 = 16_319;
const MINUS: u32 = 45;
/**
 * "*3 CR LF $3 CR LF", which stands in front of the name; the digits are compared by themselves.
 */
const NAME_HEADER: u64 = 0x0a0d33240a0d302a;
const NAME_HEADER_BYTES: u32 = 8;

/** Bytes of the command that asBulk() has found. */
let commandBytes: u32 = 0;

/**
 * Where a command whose name has three letters begins, in the form that clients write: an array of
 * fewer than ten bulk strings without leading zeros; 0 for any other form.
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
 * Runs a command of a client: DONE, HOST, FULL or PEERS. `reply`: where its reply begins; `level`:
 * LEVEL_ONE or LEVEL_QUORUM.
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
  // Too few are there, too: the host has the words.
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
  // For the host, should the replies differ.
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
