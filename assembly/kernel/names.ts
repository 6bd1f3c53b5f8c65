// Maps command names to command numbers with a perfect hash, so a lookup needs a single probe.

import { word, wordOfEach } from "./commands/command";
import { RING } from "./features";
import { BF_ADD, FIRST_OUTSIDE_RING, FIRST_SHORTCUT, NAME_FACTOR, names, namesOutsideRing } from "./generated/commands";
import { hasFilters } from "./ring-format";

const INDEX_BITS: u64 = 12;
/** The hash table: a u8 command number per position. */
const index: usize = memory.data(4096, 8);
/**
 * One entry per command number:
 *
 *    0 u64 first letters   8 u64 last letters, if the name is longer than eight
 *   16 u32 name length    20 u8 minimum and 21 u8 maximum number of arguments, as in `names`
 *   24 u64 letters 9 to 16, if the name is longer than 16
 */
const entries: usize = memory.data(256 * 32, 8);
/** A value for the maximum number of arguments, which means that any odd number is allowed. */
const ODD: u32 = 255;
const DOT: u8 = 46;

// @ts-ignore: decorator
@inline
function placeOf(first: u64, last: u64): usize {
  return index + <usize>(((first ^ (last >> 1)) * NAME_FACTOR) >> (64 - INDEX_BITS));
}

/**
 * Returns a command's number if the kernel runs it with this many arguments. Returns 0 for commands
 * that the host must run, and in a ring also for shortcuts.
 */
// @ts-ignore: decorator
@inline
export function identify(name: u32, length: u32, argc: u32): u32 {
  const command = identifyAny(name, length, argc);
  if (command < BF_ADD) return command;
  if (command >= FIRST_SHORTCUT) return RING ? 0 : command;
  // The lookup ignores the bit for letter case, also in the dot of the commands on Bloom filters.
  return load<u8>(name, 2) == DOT && (!RING || hasFilters) ? command : 0;
}

/** Like identify(), but in a ring also finds shortcuts: host commands whose common cases the kernel runs. */
export function identifyAny(name: u32, length: u32, argc: u32): u32 {
  let first = wordOfEach(name, length);
  let last: u64 = 0;
  if (length > 8) {
    first = word(name, 8);
    last = word(name + length - 8, 8);
  }
  const command = <u32>load<u8>(placeOf(first, last));
  const entry = entries + (command << 5);
  if (load<u64>(entry) != first || load<u32>(entry, 16) != length) return 0;
  if (last != 0 && (load<u64>(entry, 8) != last || (length > 16 && load<u64>(entry, 24) != word(name + 8, 8)))) return 0;
  const most = <u32>load<u8>(entry, 21);
  if (argc < <u32>load<u8>(entry, 20) || (most == ODD ? (argc & 1) == 0 : most != 0 && argc > most)) return 0;
  return command;
}

/** Adds the names at `at` to the index when the module starts. `command` is the number of the first. */
function fill(at: u32, command: u32): void {
  for (; load<u8>(at) != 0; command++) {
    const length = <u32>load<u8>(at);
    const name = at + 3;
    const entry = entries + (command << 5);
    const first = word(name, min(length, 8));
    const last = length > 8 ? word(name + length - 8, 8) : 0;
    store<u64>(entry, first);
    store<u64>(entry, last, 8);
    store<u64>(entry, word(name + 8, 8), 24);
    store<u32>(entry, length, 16);
    store<u16>(entry, load<u16>(at, 1), 20);
    store<u8>(placeOf(first, last), <u8>command);
    at = name + length;
  }
}

fill(<u32>names, 1);
if (!RING) fill(<u32>namesOutsideRing, FIRST_OUTSIDE_RING);
