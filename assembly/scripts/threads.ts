// Implements pcall(), xpcall() and coroutines so that a script can be suspended inside them.
//
// Lua cannot suspend a script inside a C function that calls Lua, such as its own pcall(). The
// called function therefore runs in a separate Lua thread. To suspend the script, each thread
// yields to the enclosing thread. To resume, each thread resumes the thread nested in it. A call
// that yielded returns no values, and its wrapper in the prelude (src/scripts/prelude.ts) then
// calls again.

import {
  CALLS,
  canYield,
  checkstack,
  concat,
  DONE,
  error,
  FUNCTION,
  getstack,
  gettop,
  HOOK_COUNT,
  insert,
  iscfunction,
  newthread,
  NUMBER,
  pcall,
  pushboolean,
  ref,
  REGISTRY,
  replace,
  resume,
  settop,
  status as statusOf,
  STRING,
  TABLE,
  tothread,
  type,
  unref,
  where,
  xmove,
  YIELDED,
  yieldNow,
} from "./lua";
import { badArgument, fail, getField, push } from "./text";
import { mustSuspend, setCurrentThread, spend } from "./work";

/** Maximum depth of nested pcall() calls that get a thread. Deeper calls use Lua's own pcall(). */
const MOST: i32 = 100;
/** A pseudo-status: the thread yielded to suspend the script, so its caller must yield too. */
const GAVE_WAY: i32 = -1;
const THREAD_WORK: i32 = 150;

/** The thread and its registry reference for each depth, or 0 if it has not been created yet. */
const threads: usize = memory.data(100 * 8, 4);
/** The suspended threads, innermost first. The capacity covers Lua's limit on nested calls. */
const waiting: usize = memory.data(256 * 4, 4);
let waitingCount: i32 = 0;
let depth: i32 = 0;
/** The script's main thread. */
let script: u32 = 0;
/**
 * The innermost thread that can be suspended along with all enclosing threads. 0 if the running
 * code cannot be suspended.
 */
let running: u32 = 0;
let isSuspended: bool = false;

/** Space for a lua_Debug structure. */
const RECORD: usize = memory.data(128, 4);

/** Resets the thread state for a new script. */
export function beginThreads(thread: u32): void {
  script = thread;
  depth = 0;
  waitingCount = 0;
  goOnThreads();
}

/** Prepares to start the script, or to resume it after a suspension. */
export function goOnThreads(): void {
  running = script;
  setCurrentThread(script);
  isSuspended = false;
}

/** Releases the threads of a failed or suspended script, so that they can never resume. */
export function dropThreads(state: u32): void {
  for (let at = 0; at < MOST; at++) forgetThread(state, at);
}

function canSuspend(state: u32): bool {
  return state == running && canYield(state);
}

/** The instruction count hook, which Lua calls between two instructions. */
export function hook(state: u32, _record: u32): void {
  if (!mustSuspend(state, canSuspend(state))) return;
  isSuspended = true;
  yieldNow(state, 0);
}

/** Starts or resumes a thread. Returns its status, or GAVE_WAY. */
function enter(state: u32, thread: u32, args: i32): i32 {
  spend(THREAD_WORK);
  const around = running;
  running = canSuspend(state) ? thread : 0;
  // Carry over the instruction count, and the call depth because stack space is limited.
  store<i32>(thread, load<i32>(state, HOOK_COUNT), HOOK_COUNT);
  store<u16>(thread, load<u16>(state, CALLS), CALLS);
  setCurrentThread(thread);
  const status = resume(thread, args);
  store<i32>(state, load<i32>(thread, HOOK_COUNT), HOOK_COUNT);
  if (status == YIELDED && isSuspended) {
    store<u32>(waiting + (waitingCount << 2), thread);
    waitingCount++;
    return GAVE_WAY;
  }
  running = around;
  setCurrentThread(state);
  return status;
}

/** Returns the outcome of a thread to Lua: true and its values, or false and the error. */
function giveBack(state: u32, thread: u32, status: i32): i32 {
  settop(state, 0);
  const isDone = status == DONE || status == YIELDED;
  const count = isDone ? gettop(thread) : 1;
  if (checkstack(state, count + 1) == 0) return fail(state, "too many results");
  pushboolean(state, isDone);
  xmove(thread, state, count);
  return count + 1;
}

// ---- pcall() ----

/**
 * Takes (function, …) and returns true and the function's results, or false and the error. If it
 * returns nothing, the caller must call goOnCalling().
 */
export function protectedCall(state: u32): i32 {
  const args = gettop(state) - 1;
  if (args < 0) {
    where(state, 2);
    push(state, "bad argument #1 to 'pcall' (value expected)");
    concat(state, 2);
    return error(state);
  }
  // C functions need no thread: they either finish quickly or call Lua themselves.
  if (depth == MOST || type(state, 1) != FUNCTION || iscfunction(state, 1)) return callPlainly(state);
  const thread = threadFor(state);
  if (checkstack(thread, args + 1) == 0) return callPlainly(state);
  xmove(state, thread, args + 1);
  depth++;
  return endCall(state, thread, enter(state, thread, args));
}

export function goOnCalling(state: u32): i32 {
  const thread = nextWaiting();
  return endCall(state, thread, enter(state, thread, 0));
}

function endCall(state: u32, thread: u32, status: i32): i32 {
  if (status == GAVE_WAY) return yieldNow(state, 0);
  depth--;
  if (status == DONE) return giveBack(state, thread, status);
  // A failed thread cannot be reused. Release its reference after taking the error from it.
  const entry = threads + (depth << 3);
  const reference = load<i32>(entry, 4);
  store<u64>(entry, 0);
  settop(state, 0);
  pushboolean(state, 0);
  xmove(thread, state, 1);
  unref(state, REGISTRY, reference);
  return 2;
}

function threadFor(state: u32): u32 {
  const entry = threads + (depth << 3);
  const known = load<u32>(entry);
  if (known != 0) return known;
  const thread = newthread(state);
  store<i32>(entry, ref(state, REGISTRY), 4);
  store<u32>(entry, thread);
  return thread;
}

function forgetThread(state: u32, at: i32): void {
  const entry = threads + (at << 3);
  if (load<u32>(entry) == 0) return;
  unref(state, REGISTRY, load<i32>(entry, 4));
  store<u64>(entry, 0);
}

function nextWaiting(): u32 {
  waitingCount--;
  return load<u32>(waiting + (waitingCount << 2));
}

function callPlainly(state: u32): i32 {
  pushboolean(state, 1);
  insert(state, 1);
  if (pcall(state, gettop(state) - 2, -1, 0) == 0) return gettop(state);
  pushboolean(state, 0);
  replace(state, 1);
  return 2;
}

/** Converts an error table raised by redis.call() to the string that a script catches. */
export function errorText(state: u32): i32 {
  settop(state, 1);
  if (type(state, 1) != TABLE) return 1;
  getField(state, "err");
  if (type(state, 2) == STRING || type(state, 2) == NUMBER) return 1;
  settop(state, 1);
  return 1;
}

// ---- Coroutines ----

/** Implements coroutine.resume(). If it returns nothing, the caller must call goOnResuming(). */
export function resumeThread(state: u32): i32 {
  const thread = tothread(state, 1);
  if (thread == 0) return badArgument(state, 1, "coroutine expected");
  const args = gettop(state) - 1;
  if (checkstack(thread, args) == 0) return fail(state, "too many arguments to resume");
  if (thread == state) return refuse(state, "cannot resume running coroutine");
  const status = statusOf(thread);
  if (status != YIELDED) {
    if (status == DONE && getstack(thread, 0, <u32>RECORD) > 0) return refuse(state, "cannot resume normal coroutine");
    if (status != DONE || gettop(thread) == 0) return refuse(state, "cannot resume dead coroutine");
  }
  xmove(state, thread, args);
  return endResuming(state, thread, enter(state, thread, args));
}

export function goOnResuming(state: u32): i32 {
  const thread = nextWaiting();
  return endResuming(state, thread, enter(state, thread, 0));
}

function endResuming(state: u32, thread: u32, status: i32): i32 {
  return status == GAVE_WAY ? yieldNow(state, 0) : giveBack(state, thread, status);
}

function refuse(state: u32, text: string): i32 {
  pushboolean(state, 0);
  push(state, text);
  return 2;
}

/**
 * Implements coroutine.yield(). The internal threads of the script and of pcall() must not behave
 * as coroutines, so yielding from them is an error.
 */
export function yieldThread(state: u32): i32 {
  let isOwn = state == script;
  for (let at = 0; at < depth; at++) if (load<u32>(threads + (at << 3)) == state) isOwn = true;
  if (!isOwn) return yieldNow(state, gettop(state));
  push(state, "attempt to yield across metamethod/C-call boundary");
  return error(state);
}
