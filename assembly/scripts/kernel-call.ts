// Calls the kernel directly for script commands that do not need the host. The two modules have
// separate memories, so requests are passed 32 bytes at a time and replies 16 bytes at a time. This
// is faster than having the host copy them.

import { RAN, RUN_FLAG } from "../generated/calls";
import { CALL_FLAG } from "../generated/scripts";
import { replyRoom } from "./buffers";
import { noteWrite, reserveWrite } from "./writes";

// @ts-ignore: decorator
@external("kernel", "nestedPut")
declare function nestedPut(address: u32, first: v128, second: v128): void;
// @ts-ignore: decorator
@external("kernel", "nestedGet")
declare function nestedGet(address: u32): v128;
// @ts-ignore: decorator
@external("kernel", "nestedRun")
declare function nestedRun(database: u32, flags: u32, argv: u32, argc: u32, out: u32, room: u32): i32;
// @ts-ignore: decorator
@external("kernel", "ranLength")
declare function ranLength(): u32;

/**
 * Returns the host's metadata for the command in a request: the FACTS_ flags, with the arity in
 * bits 8 and up.
 */
// @ts-ignore: decorator
@external("host", "factsOf")
declare function factsOf(count: i32, request: u32, bytes: u32): i32;

/**
 * Asks the host to write a reply that the kernel left out because the value is large. Returns the
 * address of the reply.
 */
// @ts-ignore: decorator
@external("host", "takeLarge")
declare function takeLarge(): u32;

/**
 * Command flags: runs without the host, writes, and needs free memory. The permissions of the
 * running script use the same bits.
 */
const FACTS_PLAIN: u32 = CALL_FLAG.plain;
const FACTS_WRITES: u32 = CALL_FLAG.writes;
const FACTS_GROWS: u32 = CALL_FLAG.grows;
const FACTS: u32 = FACTS_PLAIN | FACTS_WRITES | FACTS_GROWS;
/** The command's running time may depend on the size of its keys. */
const FACTS_SLOW: u32 = CALL_FLAG.slow;

// Return values of nestedRun().
const DONE: i32 = RAN.done;
const LARGE: i32 = RAN.large;

/**
 * A cache of command metadata, indexed by a hash of the name. Each entry holds the first and last
 * letters (two u64) and the metadata (i32, 0 if unknown).
 */
const NAME_BITS: u32 = 8;
const NAME_BYTES: u32 = 24;
const names: usize = memory.data((1 << 8) * 24, 8);
/** Only a few commands have longer names. They always go through the host. */
const LONGEST_NAME: u32 = 16;
const LOWER_CASE: u64 = 0x2020202020202020;

/** The area of the kernel's memory to which replies are written. */
let area: u32 = 0;
let areaBytes: u32 = 0;

let rights: u32 = 0;
let database: u32 = 0;
let flags: u32 = 0;
/** True if the script has run a write command directly in the kernel. */
let hasWritten: bool = false;
/** True if the last command that ran directly in the kernel has FACTS_SLOW. */
export let wasSlow: bool = false;

export function setArea(address: u32, bytes: u32): void {
  area = address;
  areaBytes = bytes;
}

/**
 * Prepares for a new script. `all` holds what the script may do without the host (FACTS_ flags),
 * the connection flags from bit 8, and the database from bit 16.
 */
export function beginCalls(all: u32): void {
  rights = all & FACTS;
  flags = (all >> 8) & 0xff;
  database = all >> 16;
  hasWritten = false;
}

/** Updates the settings after the script has selected another protocol or database. */
export function changeCalls(all: u32): void {
  flags = (all >> 8) & 0xff;
  database = all >> 16;
}

export function wroteItself(): bool {
  return hasWritten;
}

/**
 * Runs the command in a request whose addresses are based at `target`. Returns the address of the
 * reply, or 0 if the host must run the command.
 */
export function runInKernel(count: i32, request: u32, bytes: u32, target: u32): u32 {
  if (rights == 0) return 0;
  const facts = knownFacts(count, request, bytes);
  if ((facts & FACTS_PLAIN) == 0 || (facts & FACTS & ~rights) != 0) return 0;
  const arity = facts >> 8;
  if (arity < 0 ? count < -arity : count != arity) return 0;
  // Reserve first, because the host may use the kernel's memory during this call.
  if ((facts & FACTS_WRITES) != 0) reserveWrite(count, request);
  wasSlow = (facts & FACTS_SLOW) != 0;
  for (let at: u32 = 0; at < bytes; at += 32) {
    nestedPut(target + at, v128.load(request + at), v128.load(request + at, 16));
  }
  if ((facts & FACTS_WRITES) != 0) hasWritten = true;
  const outcome = nestedRun(database, (facts & FACTS_WRITES) != 0 ? flags | RUN_FLAG.writes : flags, target, count, area, areaBytes);
  if (outcome != DONE && outcome != LARGE) return 0;
  if ((facts & FACTS_WRITES) != 0) noteWrite(count, request);
  if (outcome == LARGE) return takeLarge();
  const length = ranLength();
  const reply = replyRoom(length + 16);
  for (let at: u32 = 0; at < length; at += 16) v128.store(reply + at, nestedGet(area + at));
  return reply;
}

/** Returns the metadata of a command, and caches it to avoid asking the host again. */
function knownFacts(count: i32, request: u32, bytes: u32): i32 {
  const length = load<u32>(request, 4);
  if (length > LONGEST_NAME) return 0;
  const name = request + (count << 3);
  const first = letters(name, length);
  const last = length > 8 ? letters(name + 8, length - 8) : 0;
  const hash = (first ^ (last << 7) ^ length) * 0x9e3779b97f4a7c15;
  const entry = names + <usize>((hash >> (64 - NAME_BITS)) * NAME_BYTES);
  const isKnown = load<u64>(entry) == first && load<u64>(entry, 8) == last;
  const facts = load<i32>(entry, 16);
  if (isKnown && facts != 0) return facts;
  const learnt = factsOf(count, request, bytes);
  store<u64>(entry, first);
  store<u64>(entry, last, 8);
  store<i32>(entry, learnt, 16);
  return learnt;
}

/** Loads up to 8 letters in lower case, padded with zeros. */
// @ts-ignore: decorator
@inline
function letters(at: u32, length: u32): u64 {
  const all = load<u64>(at) | LOWER_CASE;
  return length >= 8 ? all : all & ((<u64>1 << (length << 3)) - 1);
}
