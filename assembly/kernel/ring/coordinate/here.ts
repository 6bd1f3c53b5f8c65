// Helpers for commands on keys that this node is a replica of. Such commands run locally, and this
// node counts toward their quorum.

import { argument, argumentLength, database, DONE } from "../../commands/command";
import { run } from "../../generated/commands";
import { FLAG_OBJECT, recordFlags } from "../../records/record";
import { outEnd, outNext, setOutput } from "../../reply";
import { hasStates } from "../../table/states";
import { slotRecord, tableFind } from "../../table/table";
import { mayHaveForgotten } from "../limits";
import { SLOT_SELF } from "../waiting/slot";
import { leaveToHost, refuse } from "./client";
import { LEVEL_ONE } from "./levels";
import { setAllBeside, setReplicas } from "./route";

/**
 * Runs a command. This is a separate function because run() is inlined, and feed() has one copy.
 */
export function runHere(command: u32, argv: u32, argc: u32, hash: u32): i32 {
  return run(command, argv, argc, hash);
}

/**
 * Returns true if the key holds a collection, including a hidden one. Replicas compare collections
 * by digest rather than by stamp, so callers leave such reads to the executor.
 */
// @ts-ignore: decorator
@inline
export function hasObject(argv: u32, index: u32, hash: u32): bool {
  if (!hasStates) return false;
  const slot = tableFind(database, hash, argument(argv, index), argumentLength(argv, index));
  return slot != 0 && (recordFlags(slotRecord(slot)) & FLAG_OBJECT) != 0;
}

/** Leaves a write that found no memory to the host, which tries another replica. */
export function unlessFull(outcome: i32, reply: u32): i32 {
  if (outcome != DONE || !isOutOfMemory(reply)) return outcome;
  setOutput(reply, outEnd);
  return leaveToHost();
}

/** Returns true if the last reply, which starts at `reply`, is an OOM error. */
export function isOutOfMemory(reply: u32): bool {
  return outNext - reply >= 4 && load<u32>(reply) == OOM;
}

/** The first four bytes of that error: "-OOM". */
const OOM: u32 = 0x4d4f4f2d;

/**
 * Returns the number of other members that must acknowledge a write that this node applies itself,
 * as a replica or as an additional owner.
 */
// @ts-ignore: decorator
@inline
export function othersToWrite(level: u32, set: u32): u32 {
  return level == LEVEL_ONE ? 0 : leastOthers(set) + (mayHaveForgotten() ? 1 : 0);
}

/** Returns the number of other members that must hold a write if this node counts. */
// @ts-ignore: decorator
@inline
function leastOthers(set: u32): u32 {
  return (setReplicas(set) >> 1) + setAllBeside(set);
}

/** Returns SLOT_SELF if this node counts toward a write that needs `need` other members. */
// @ts-ignore: decorator
@inline
export function ownShare(need: u32, set: u32): u32 {
  return need > leastOthers(set) ? 0 : SLOT_SELF;
}

export function refuseWrite(set: u32): i32 {
  return refuse(leastOthers(set) + 1, setReplicas(set) + setAllBeside(set), mayHaveForgotten() ? 0 : 1);
}
