// Keys that are declared counters. The host keeps apart what each node has added to them, so their
// commands are the host's.
//
//   at `names`: u32 how many, then of each name u32 its length, the top bit set where it stands for all keys that begin so, and its bytes

import { argument, argumentLength } from "../../commands/command";
import { MSET } from "../../generated/commands";
import { sameBytes } from "../../memory/bytes";

const PREFIX: u32 = 1 << 31;

/** 0: there are none. */
let names: u32 = 0;

export function countersInit(): void {
  names = 0;
}

/** Declares the names at an address that the host has taken for them. */
export function ringSetCounters(address: u32): void {
  names = address;
}

/**
 * Whether a command has a counter among its keys, argv[1] or, where it takes `several`, all that
 * follow.
 */
// @ts-ignore: decorator
@inline
export function hasCounter(command: u32, argv: u32, argc: u32, several: bool): bool {
  return names != 0 && findCounter(command, argv, argc, several);
}

function findCounter(command: u32, argv: u32, argc: u32, several: bool): bool {
  const step: u32 = command == MSET ? 2 : 1;
  const end: u32 = several ? argc : 2;
  for (let i: u32 = 1; i < end; i += step) if (isCounter(argument(argv, i), argumentLength(argv, i))) return true;
  return false;
}

export function isDeclaredCounter(key: u32, keyLength: u32): bool {
  return names != 0 && isCounter(key, keyLength);
}

function isCounter(key: u32, keyLength: u32): bool {
  let at = names + 4;
  for (let left = load<u32>(names); left != 0; left--) {
    const word = load<u32>(at);
    const length = word & ~PREFIX;
    const fits = (word & PREFIX) != 0 ? keyLength >= length : keyLength == length;
    if (fits && sameBytes(at + 4, key, length)) return true;
    at += 4 + length;
  }
  return false;
}
