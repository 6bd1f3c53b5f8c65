// Commands that the kernel runs, and that need nothing of the host: this module calls the kernel itself. Their memories are apart, so requests go there
// 32 bytes at a time, and replies come back 16 at a time, which is sooner than the host could copy them.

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

/** What the host knows of the command in a request: FACTS_ below, and its arity from bit 8 on. */
// @ts-ignore: decorator
@external("host", "factsOf")
declare function factsOf(count: i32, request: u32, bytes: u32): i32;

/** Has the host write the reply that the kernel has not written, because it is a long value; where it is. */
// @ts-ignore: decorator
@external("host", "takeLarge")
declare function takeLarge(): u32;

/** The host is not needed for it; it writes; it needs room. What the script may do now has the same bits. */
const FACTS_PLAIN: u32 = 2;
const FACTS_WRITES: u32 = 4;
const FACTS_GROWS: u32 = 8;
const FACTS: u32 = FACTS_PLAIN | FACTS_WRITES | FACTS_GROWS;
/** Its time may depend on the size of its keys. */
const FACTS_SLOW: u32 = 16;

// What nestedRun() answers.
const DONE: i32 = 0;
const LARGE: i32 = 3;

/** Names whose facts are known, by a few bits of a hash: u64 first and u64 last letters, i32 facts; 0: nothing is known. */
const NAME_BITS: u32 = 8;
const NAME_BYTES: u32 = 24;
const names: usize = memory.data((1 << 8) * 24, 8);
/** Longer names are those of few commands. */
const LONGEST_NAME: u32 = 16;
const LOWER_CASE: u64 = 0x2020202020202020;

/** Where replies are written, in the kernel's memory. */
let area: u32 = 0;
let areaBytes: u32 = 0;

let rights: u32 = 0;
let database: u32 = 0;
let flags: u32 = 0;
/** Whether the script has written something here. */
let hasWritten: bool = false;
/** Whether the last command that ran here has FACTS_SLOW. */
export let wasSlow: bool = false;

export function setArea(address: u32, bytes: u32): void {
  area = address;
  areaBytes = bytes;
}

/** A script begins: what it may do without the host (FACTS_), flags of a connection from bit 8 on, its database from bit 16 on. */
export function beginCalls(all: u32): void {
  rights = all & FACTS;
  flags = (all >> 8) & 0xff;
  database = all >> 16;
  hasWritten = false;
}

/** The script has chosen another protocol or database. */
export function changeCalls(all: u32): void {
  flags = (all >> 8) & 0xff;
  database = all >> 16;
}

export function wroteItself(): bool {
  return hasWritten;
}

/** Runs the command of a request whose addresses begin at `target`; where its reply is, 0: the host must run it. */
export function runInKernel(count: i32, request: u32, bytes: u32, target: u32): u32 {
  if (rights == 0) return 0;
  const facts = knownFacts(count, request, bytes);
  if ((facts & FACTS_PLAIN) == 0 || (facts & FACTS & ~rights) != 0) return 0;
  const arity = facts >> 8;
  if (arity < 0 ? count < -arity : count != arity) return 0;
  // First, because the host may use the kernel's memory meanwhile.
  if ((facts & FACTS_WRITES) != 0) reserveWrite(count, request);
  wasSlow = (facts & FACTS_SLOW) != 0;
  for (let at: u32 = 0; at < bytes; at += 32) {
    nestedPut(target + at, v128.load(request + at), v128.load(request + at, 16));
  }
  if ((facts & FACTS_WRITES) != 0) hasWritten = true;
  const outcome = nestedRun(database, flags, target, count, area, areaBytes);
  if (outcome != DONE && outcome != LARGE) return 0;
  if ((facts & FACTS_WRITES) != 0) noteWrite(count, request);
  if (outcome == LARGE) return takeLarge();
  const length = ranLength();
  const reply = replyRoom(length + 16);
  for (let at: u32 = 0; at < length; at += 16) v128.store(reply + at, nestedGet(area + at));
  return reply;
}

/** Asks the host about each name once. */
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

/** Up to 8 letters in lower case; those behind them are 0. */
// @ts-ignore: decorator
@inline
function letters(at: u32, length: u32): u64 {
  const all = load<u64>(at) | LOWER_CASE;
  return length >= 8 ? all : all & ((<u64>1 << (length << 3)) - 1);
}
