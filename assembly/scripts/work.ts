// Counts the work of a script, and reports it to the host, which may suspend or abort the script.
// Lua's hook counts instructions. Everything else calls spend(), or its equivalent in the patches of
// Lua. A unit of work takes about a nanosecond.

import { WORK_LEFT } from "./control";
import { HOOK_COUNT, MASK_COUNT, sethook } from "./lua";

/** Reports work outside the interpreter. Returns true if the hook must run at the next instruction. */
// @ts-ignore: decorator
@external("host", "addWork")
declare function addWork(work: i32): bool;

/** Reports instructions and other work. Returns true if the script must be suspended. */
// @ts-ignore: decorator
@external("host", "checkScript")
declare function checkScript(instructions: i32, work: i32, canBeSuspended: bool): bool;

/** Work between two reports. */
const REPORT_WORK: i32 = 250_000;
/** Instructions between two calls of the hook. The limit of log version 1 is a multiple of it. */
const HOOK_INSTRUCTIONS: i32 = 100_000;

/** The work of converting one value to or from Lua. */
export const VALUE_WORK: i32 = 30;

/** The index of hook() in the table of functions. */
let hookAt: u32 = 0;
/** While the hook is brought forward, the instructions that were left until its call; otherwise 0. */
let instructionsLeft: i32 = 0;

/** The thread that runs now, or that ran last before the script was suspended. */
export let currentThread: u32 = 0;

export function setCurrentThread(thread: u32): void {
  currentThread = thread;
}

export function setHook(index: u32): void {
  hookAt = index;
}

/** Starts counting for a script that is about to run in a thread. */
export function beginWork(thread: u32): void {
  store<i32>(WORK_LEFT, REPORT_WORK);
  instructionsLeft = 0;
  sethook(thread, hookAt, MASK_COUNT, HOOK_INSTRUCTIONS);
}

/** Counts work. Does not return if the host aborts the script. */
// @ts-ignore: decorator
@inline
export function spend(work: i32): void {
  const left = load<i32>(WORK_LEFT) - work;
  store<i32>(WORK_LEFT, left);
  if (left < 0) reportWork();
}

export function reportWork(): void {
  if (!addWork(takeWork())) return;
  // Only the hook can suspend a script.
  const left = load<i32>(currentThread, HOOK_COUNT);
  if (left <= 1) return;
  instructionsLeft = left;
  store<i32>(currentThread, 1, HOOK_COUNT);
}

function takeWork(): i32 {
  const work = REPORT_WORK - min(load<i32>(WORK_LEFT), REPORT_WORK);
  store<i32>(WORK_LEFT, REPORT_WORK);
  return work;
}

/**
 * For the hook: returns whether the script must be suspended. Neither an early call of the hook nor
 * a suspension changes the count of instructions.
 */
export function mustSuspend(state: u32, canBeSuspended: bool): bool {
  const isEarly = instructionsLeft != 0;
  if (isEarly) store<i32>(state, instructionsLeft - 1, HOOK_COUNT);
  instructionsLeft = 0;
  if (!checkScript(isEarly ? 0 : HOOK_INSTRUCTIONS, takeWork(), canBeSuspended)) return false;
  // Lua counts this instruction again when the script resumes.
  store<i32>(state, load<i32>(state, HOOK_COUNT) + 1, HOOK_COUNT);
  return true;
}
