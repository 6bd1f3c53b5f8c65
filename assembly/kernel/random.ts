// Two SplitMix64 generators (Steele, Lea, Flood 2014), seeded by the host. Not for secrets.
//
// The replicated generator decides what is written: it serves SPOP and the seeds of scripts. In a
// strict database, it must advance identically on every member. The local generator serves reads
// and eviction, which may draw any amount of numbers, depending on a member's memory layout.
// Log version 1 uses the replicated generator for both purposes.

import { RING } from "./features";
import { INITIAL_LOG, logVersion } from "./log-version";

const STEP: u64 = 0x9e3779b97f4a7c15;

let local: u64 = 0;
let replicated: u64 = 0;

/** Seeds both generators. */
export function randomInit(seed: u64): void {
  local = seed;
  replicated = ~seed;
}

/** Seeds the replicated generator. */
export function randomSeed(seed: u64): void {
  replicated = seed;
}

/** Returns the seed with which the replicated generator continues from its current state. */
export function randomState(): u64 {
  return replicated;
}

/** Returns a number from the local generator. It must not influence a write in the log. */
export function random(): u64 {
  if (!RING && logVersion == INITIAL_LOG) return replicatedRandom();
  local += STEP;
  return mix(local);
}

/** Returns a nearly uniform random number from 0 to `bound` - 1. Not for secrets. */
export function randomBelow(bound: u32): u32 {
  return <u32>(random() % <u64>bound);
}

export function replicatedRandom(): u64 {
  replicated += STEP;
  return mix(replicated);
}

/** Returns a number from 0 to `bound` - 1 from the replicated generator. */
export function replicatedRandomBelow(bound: u32): u32 {
  return <u32>(replicatedRandom() % <u64>bound);
}

// @ts-ignore: decorator
@inline
function mix(state: u64): u64 {
  let z = (state ^ (state >> 30)) * 0xbf58476d1ce4e5b9;
  z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
  return z ^ (z >> 31);
}
