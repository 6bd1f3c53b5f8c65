// Statistics of the commands that the kernel runs: calls and errors by command, and errors by code.

import { RING } from "./features";

/** The number of commands for which there are counters. A ring also counts the scripts that it forwards. */
const COMMANDS: u32 = RING ? 264 : 256;
const COUNTER_BYTES: u32 = COMMANDS * 8;
const MINUS: u32 = 45;
const LETTER_O: u32 = 79;
const LETTER_W: u32 = 87;

/**
 * Indexed by command number (KERNEL_COMMANDS): calls, calls that replied with an error, and
 * commands that were refused because memory was full.
 */
const calls: usize = memory.data(COUNTER_BYTES, 16);
const failed: usize = memory.data(COUNTER_BYTES, 16);
const rejected: usize = memory.data(COUNTER_BYTES, 16);

/** The numbers of error replies with the codes ERR, WRONGTYPE and OOM. */
export let plainErrors: u64 = 0;
export let wrongTypeErrors: u64 = 0;
export let outOfMemoryErrors: u64 = 0;

export function callsInit(): void {
  memory.fill(calls, 0, COUNTER_BYTES);
  memory.fill(failed, 0, COUNTER_BYTES);
  memory.fill(rejected, 0, COUNTER_BYTES);
  plainErrors = 0;
  wrongTypeErrors = 0;
  outOfMemoryErrors = 0;
}

/** Counts a command that has written its reply at `reply`. */
// @ts-ignore: decorator
@inline
export function countCall(command: u32, reply: u32): void {
  if (load<u8>(reply) == MINUS) countError(command, load<u8>(reply, 1));
  else increment(calls, command);
}

/** Counts a command whose reply is not written by this kernel. */
export function countLarge(command: u32): void {
  increment(calls, command);
}

/** Counts a command that replied with an error whose code starts with `letter`. */
function countError(command: u32, letter: u32): void {
  if (letter == LETTER_O) {
    outOfMemoryErrors++;
    increment(rejected, command);
    return;
  }
  if (letter == LETTER_W) wrongTypeErrors++;
  else plainErrors++;
  increment(calls, command);
  increment(failed, command);
}

/** Subtracts a call that was counted when it was forwarded, but did not run. */
export function uncountCall(command: u32): void {
  const counter = calls + (command << 3);
  // The statistics may have been reset in the meantime.
  if (load<u64>(counter) != 0) store<u64>(counter, load<u64>(counter) - 1);
}

/** Turns a call that was counted when it was forwarded into one that replied with an error. */
export function failCall(command: u32, letter: u32): void {
  if (command >= COMMANDS) return;
  uncountCall(command);
  countError(command, letter);
}

// @ts-ignore: decorator
@inline
function increment(counters: usize, command: u32): void {
  store<u64>(counters + (command << 3), load<u64>(counters + (command << 3)) + 1);
}

/** Returns the number of calls of a command, including those that failed. */
export function callsOf(command: u32): f64 {
  return <f64>load<u64>(calls + (command << 3));
}

/** Returns the sum of callsOf() for the commands from 1 to `end` - 1. */
export function callsBelow(end: u32): f64 {
  let sum: f64 = 0;
  for (let command: u32 = 1; command < end; command++) sum += callsOf(command);
  return sum;
}

/** Returns the number of calls of a command that replied with an error. */
export function failedOf(command: u32): f64 {
  return <f64>load<u64>(failed + (command << 3));
}

/** Returns how often a command was refused because memory was full. */
export function rejectedOf(command: u32): f64 {
  return <f64>load<u64>(rejected + (command << 3));
}
