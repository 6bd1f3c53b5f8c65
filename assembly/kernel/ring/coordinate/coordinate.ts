// Coordinates the commands of ring clients. A read sends its record's stamp to the other replicas,
// and a blind write sends its record. The reply then waits for as many replicas as the level
// requires. elsewhere.ts handles keys of which this node is not a replica, and forward.ts the
// commands that must run at the executor. Everything else is left to the host.
//
//   level            read                           write
//   DC_ONE           local                          local, answered once the frames have been sent
//   DC_QUORUM        the newest of a quorum         acknowledged by a quorum
//   DC_SAFE_QUORUM   also written back to a quorum  acknowledged by a quorum
//
// From ring format 4 on, the executor runs all writes above DC_ONE and the reads at DC_SAFE_QUORUM,
// so that they take effect in one order. A sole replica runs all commands directly (sole.ts).

import { argument, argumentLength, DONE, hashOf } from "../../commands/command";
import { isBlindSet } from "../../commands/set";
import {
  BLIND,
  DELETE,
  EFFECT,
  GET,
  KEYLESS,
  LAST_COORDINATED,
  MGET,
  MSET,
  READ,
  READ_MANY,
  ringKinds,
  SET,
} from "../../generated/commands";
import { hasAllTypes, ordersWrites } from "../../ring-format";
import { coordinateDnode } from "../dynomite/dnode-coordinate";
import { COMMANDS_COORDINATED, incrementCounter } from "../counters";
import { countAtOnce } from "../latency";
import { isFenced, SELF_COORDINATING, SELF_WITH_DNODE, selfFlags } from "../limits";
import { areWritesObserved, FORWARD, leaveToExecutor, leaveToHost, mayBeRedirected, mayHaveToWait, noteWritten, readLevel, writeLevel } from "./client";
import { hasCounter } from "./counters";
import { countCrossTag, isRefusedCrossTag } from "./cross-tag";
import { othersToWrite, runHere } from "./here";
import { overtakesRead } from "../waiting/earlier-reads";
import { LEVEL_ONE, LEVEL_QUORUM, LEVEL_SAFE } from "./levels";
import { blind, effect, read } from "./one-key";
import { hasSoleSet, routeMembers, setHasSelf, setReplicas } from "./route";
import { lockedKeys, mayBeServed, servedKeys } from "./served-keys";
import { readMany, writeMany } from "./several-keys";
import { hasOwnSlots } from "./own-slots";
import { mayBeSole, runSole, soleSet } from "./sole";

/**
 * Runs a client's command, whose reply starts at `reply`. Returns DONE, HOST, FULL, LARGE, PEERS or
 * FORWARD.
 */
export function coordinate(command: u32, argv: u32, argc: u32, hash: u32, reply: u32): i32 {
  const kind = <u32>load<u8>(ringKinds + command);
  if (kind == KEYLESS) return runHere(command, argv, argc, hash);
  const sole = hasSoleSet && lockedKeys == 0 && mayBeSole() && !mayHaveToWait() ? soleSet(command, argv, argc) : 0;
  if ((sole == 0 || hasOwnSlots) && mayBeRedirected(argv)) return leaveToHost();
  if (hasCounter(command, argv, argc, kind >= READ_MANY)) return leaveToHost();
  const reads = kind == READ || kind == READ_MANY;
  // GET never reads a list or a sorted set, and stays on the fast path.
  if (servedKeys != 0 && reads && command != GET && mayBeServed(hashOf(argv, 1))) return leaveToHost();
  const level = reads ? readLevel : writeLevel;
  const isObserved = areWritesObserved && !reads;
  if (sole != 0) return isObserved ? leaveToHost() : coordinateSole(command, argv, argc, hash, sole, level, !reads);
  const isCoordinating = (selfFlags & SELF_COORDINATING) != 0 && level <= LEVEL_SAFE;
  if (ordersWrites && isCoordinating && level >= (reads ? LEVEL_SAFE : LEVEL_QUORUM) && !isOnlyReplica(kind, argv)) return FORWARD;
  if (isObserved) return leaveToHost();
  if (command > LAST_COORDINATED) {
    if (!isCoordinating || !hasAllTypes) return leaveToHost();
    return kind == READ ? readHere(command, argv, argc, hash, level) : FORWARD;
  }
  // Both the executor and the host start a write only after the earlier reads have been answered.
  if (!reads && overtakesRead(command, argv, argc, kind >= READ_MANY)) return isCoordinating && kind == EFFECT ? leaveToExecutor() : leaveToHost();
  if (!isCoordinating) {
    if ((selfFlags & SELF_WITH_DNODE) != 0 && level <= LEVEL_QUORUM) return coordinateDnode(command, argv, argc, hash, reply, level);
    return leaveToHost();
  }
  const outcome = coordinateKeys(kind, command, argv, argc, hash, reply, level);
  if (outcome == DONE) incrementCounter(COMMANDS_COORDINATED, 1);
  return outcome;
}

function coordinateSole(command: u32, argv: u32, argc: u32, hash: u32, set: u32, level: u32, writes: bool): i32 {
  if (isRefusedCrossTag(command, argv)) return leaveToHost();
  const outcome = runSole(command, argv, argc, hash);
  if (outcome != DONE) return outcome;
  if (writes) noteWritten(set);
  countCrossTag(command, argv, 1);
  countAtOnce(level, writes);
  incrementCounter(COMMANDS_COORDINATED, 1);
  return DONE;
}

/** Returns true if this node alone holds the only key of a command. Its table then decides the order. */
function isOnlyReplica(kind: u32, argv: u32): bool {
  if (kind >= READ_MANY) return false;
  const set = routeMembers(argument(argv, 1), argumentLength(argv, 1));
  return setHasSelf(set) && othersToWrite(LEVEL_QUORUM, set) == 0;
}

/** Runs a read that has no quorum path here, if this replica may answer it alone. */
function readHere(command: u32, argv: u32, argc: u32, hash: u32, level: u32): i32 {
  const set = routeMembers(argument(argv, 1), argumentLength(argv, 1));
  if (!setHasSelf(set) || isFenced() || (level != LEVEL_ONE && setReplicas(set) > 1)) return FORWARD;
  const outcome = runHere(command, argv, argc, hash);
  if (outcome == DONE) countAtOnce(level, false);
  return outcome;
}

// @ts-ignore: decorator
@inline
function coordinateKeys(
  kind: u32,
  command: u32,
  argv: u32,
  argc: u32,
  hash: u32,
  reply: u32,
  level: u32,
): i32 {
  switch (kind) {
    case READ:
      return read(command, argv, argc, hash, reply, level);
    case BLIND:
      if (command == SET && argc != 3 && !isBlindSet(argv, argc)) return effect(command, argv, argc, hash, reply, level);
      return blind(command, argv, argc, hash, reply, level);
    case EFFECT:
      return effect(command, argv, argc, hash, reply, level);
    case READ_MANY:
      if (argc == 2 && command != MGET) return read(command, argv, argc, hashOf(argv, 1), reply, level);
      return readMany(command, argv, argc, reply, level);
    case DELETE:
      if (argc == 2) return blind(command, argv, argc, hashOf(argv, 1), reply, level);
      // The reply counts the keys that exist in a quorum, which needs a look.
      if (level != LEVEL_ONE) return leaveToExecutor();
  }
  if (command == MSET && argc == 3) return blind(SET, argv, argc, hashOf(argv, 1), reply, level);
  return writeMany(command, argv, argc, reply, level);
}
