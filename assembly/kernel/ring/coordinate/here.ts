// What commands of one key and of several have in common where this node is a replica: they run
// here, and it counts in their quorum.

import { argument, argumentLength, database, DONE } from "../../commands/command";
import { run } from "../../generated/commands";
import { isMerged } from "../../records/record";
import { outEnd, outNext, setOutput } from "../../reply";
import { hasStates } from "../../table/states";
import { slotRecord, tableFind } from "../../table/table";
import { mayHaveForgotten } from "../limits";
import { SLOT_SELF } from "../waiting/slot";
import { leaveToHost, refuse } from "./client";
import { LEVEL_ONE } from "./levels";
import { setAllBeside, setReplicas } from "./route";

/** A call of its own: feed() has the other copy of all commands. */
export function runHere(command: u32, argv: u32, argc: u32, hash: u32): i32 {
  return run(command, argv, argc, hash);
}

/**
 * Whether there is an object at a key, a hidden one too: replicas compare it by its digest, which
 * the host knows.
 */
// @ts-ignore: decorator
@inline
export function hasObject(argv: u32, index: u32, hash: u32): bool {
  if (!hasStates) return false;
  const slot = tableFind(database, hash, argument(argv, index), argumentLength(argv, index));
  return slot != 0 && isMerged(slotRecord(slot));
}

/** What has no room here may have it at another replica: the host looks for that one. */
export function unlessFull(outcome: i32, reply: u32): i32 {
  if (outcome != DONE || !isOutOfMemory(reply)) return outcome;
  setOutput(reply, outEnd);
  return leaveToHost();
}

/** Returns true if the last reply, which starts at `reply`, is an OOM error. */
export function isOutOfMemory(reply: u32): bool {
  return outNext - reply >= 4 && load<u32>(reply) == OOM;
}

/** "-OOM", with which the error begins. */
const OOM: u32 = 0x4d4f4f2d;

/**
 * How many others must acknowledge a write that this node takes itself, as a replica or beside
 * them.
 */
// @ts-ignore: decorator
@inline
export function othersToWrite(level: u32, set: u32): u32 {
  return level == LEVEL_ONE ? 0 : leastOthers(set) + (mayHaveForgotten() ? 1 : 0);
}

/** How many others must hold a write where this node counts. */
// @ts-ignore: decorator
@inline
function leastOthers(set: u32): u32 {
  return (setReplicas(set) >> 1) + setAllBeside(set);
}

/** Whether this node counts, where so many others must acknowledge. */
// @ts-ignore: decorator
@inline
export function ownShare(need: u32, set: u32): u32 {
  return need > leastOthers(set) ? 0 : SLOT_SELF;
}

export function refuseWrite(set: u32): i32 {
  return refuse(leastOthers(set) + 1, setReplicas(set) + setAllBeside(set), mayHaveForgotten() ? 0 : 1);
}
