// Runs scripts, one at a time, each as a coroutine: so a long one can be suspended while clients are answered.

import { beginText, putByte, putBytes, putText, setRaiser, shrinkBuffers } from "./buffers";
import { isOriginal, noteUnrepeatable } from "./control";
import { beginCalls } from "./kernel-call";
import {
  createtable,
  getinfo,
  getstack,
  gettop,
  learnTables,
  loadbuffer,
  newthread,
  NIL,
  pcall,
  pop,
  pushboolean,
  pushlstring,
  pushnil,
  rawgeti,
  rawseti,
  ref,
  REGISTRY,
  resume,
  setfenv,
  settop,
  STRING,
  TABLE,
  toboolean,
  tolstring,
  type,
  typename,
  unref,
} from "./lua";
import { isMemoryTight, lookSeldom } from "./memory";
import { setNext } from "./next";
import { putReply } from "./replies-out";
import { setReadOnly } from "./sealed";
import { setFormat } from "./strings";
import { beginThreads, dropThreads, goOnThreads } from "./threads";
import { cString, getField, push, putInteger, setField } from "./text";
import { beginWork, currentThread, setHook } from "./work";

const LENGTH: usize = memory.data(4, 4);
/** A lua_Debug, and where it has the source and the line. */
const RECORD: usize = memory.data(128, 4);
const RECORD_WHAT: usize = 12;
const RECORD_SOURCE: usize = 16;
const RECORD_LINE: usize = 20;
const RECORD_BEGIN: usize = 28;
/** How the name of the prelude begins: "=r". */
const PRELUDE: u16 = 0x723d;
/** How it is said what a function is: "C", or "tail" where only the call is known. */
const IN_C: u8 = 67;
const IS_GONE: u8 = 116;

let main: u32 = 0;
let worker: u32 = 0;
let workerReference: i32 = 0;
/** What scripts see as globals, by its reference, and what functions of libraries do. */
let globals: i32 = 0;
let libraryGlobals: i32 = 0;
/** A function that is told whether a library is being loaded, by its reference. */
let setLoading: i32 = 0;
/** Whether the running code belongs to a library. */
let isOfLibrary: bool = false;
/** Where the addresses of arguments begin that are in the memory of the kernel. */
let shift: u32 = 0;

export function begin(state: u32, hook: u32, next: i32, format: i32): void {
  main = state;
  setNext(next);
  setFormat(format);
  setHook(hook);
  beginThreads(state);
  setRaiser(state);
  lookSeldom(state);
  learnTables(state);
}

export function setGlobals(forScripts: i32, forLibraries: i32, loading: i32): void {
  globals = forScripts;
  libraryGlobals = forLibraries;
  setLoading = loading;
}

// ---- Compiling ----------------------------------------------------------------------------------------------------------

/** Compiles a script, or the code of a library; its reference, or -1, and the reason is the text. */
export function compile(code: u32, length: u32, isLibrary: bool): i32 {
  setRaiser(main);
  beginThreads(main);
  if (loadText(main, code, length, cString(isLibrary ? "@user_function" : "@user_script")) != 0) {
    beginText();
    putTop(main);
    pop(main, 1);
    return -1;
  }
  if (isLibrary) {
    rawgeti(main, REGISTRY, libraryGlobals);
    setfenv(main, -2);
  }
  return ref(main, REGISTRY);
}

/** As luaL_loadbuffer(), but for code that was compiled before, with which scripts could reach all memory. */
export function loadText(state: u32, code: u32, length: u32, name: u32): i32 {
  if (length == 0 || load<u8>(code) != 27) return loadbuffer(state, code, length, name);
  push(state, "compiled code cannot be loaded");
  return 1;
}

/** Gives the function on top, which loadstring() has compiled, the globals of the running code. */
export function setGlobalsOfLoaded(state: u32): void {
  if (!isOfLibrary || isOriginal()) return;
  rawgeti(state, REGISTRY, libraryGlobals);
  setfenv(state, -2);
}

export function forget(reference: i32): void {
  unref(main, REGISTRY, reference);
}

// ---- Running ------------------------------------------------------------------------------------------------------------

/** What start() runs: a script, a function of a library, the code of a library. */
const FUNCTION: i32 = 1;
const LIBRARY: i32 = 2;

/**
 * Runs a function with the `count` strings whose addresses and lengths are at `pairs`, of which the first are keys: a script has them as KEYS and
 * ARGV, a function of a library gets them. Their texts are `moved` behind these addresses. `rights`: see beginCalls(). DONE, YIELDED where it was
 * suspended, or the number of an error.
 */
export function start(reference: i32, pairs: u32, count: i32, moved: u32, keys: i32, way: i32, rights: u32): i32 {
  if (worker == 0) makeWorker();
  setRaiser(worker);
  beginCalls(rights);
  beginThreads(worker);
  beginWork(worker);
  isOfLibrary = way == FUNCTION || way == LIBRARY;
  shift = moved;
  settop(worker, 0);
  if (way == LIBRARY) {
    tellLoading(1);
    rawgeti(worker, REGISTRY, reference);
    const status = goOn(0);
    tellLoading(0);
    return status;
  }
  if (way == FUNCTION) {
    // A library can keep state between calls.
    noteUnrepeatable();
    rawgeti(worker, REGISTRY, reference);
    pushList(pairs, keys);
    pushList(pairs + (keys << 3), count - keys);
    return goOn(2);
  }
  rawgeti(worker, REGISTRY, globals);
  setReadOnly(worker, 1, false);
  pushList(pairs, keys);
  setField(worker, "KEYS");
  pushList(pairs + (keys << 3), count - keys);
  setField(worker, "ARGV");
  setReadOnly(worker, 1, true);
  settop(worker, 0);
  rawgeti(worker, REGISTRY, reference);
  return goOn(0);
}

function tellLoading(isLoading: i32): void {
  rawgeti(main, REGISTRY, setLoading);
  pushboolean(main, isLoading);
  pcall(main, 1, 0, 0);
  settop(main, 0);
}

function pushList(pairs: u32, count: i32): void {
  createtable(worker, count, 0);
  for (let item = 1; item <= count; item++) {
    pushlstring(worker, load<u32>(pairs) + shift, load<u32>(pairs, 4));
    rawseti(worker, -2, item);
    pairs += 8;
  }
}

/** Goes on with a script that was suspended, or begins one with arguments on the stack. As start(). */
export function goOn(args: i32): i32 {
  goOnThreads();
  const status = resume(worker, args);
  // On another node, the same script might run out of memory.
  if (isMemoryTight()) noteUnrepeatable();
  return status;
}

function makeWorker(): void {
  worker = newthread(main);
  workerReference = ref(main, REGISTRY);
}

// ---- What has come of it ------------------------------------------------------------------------------------------------

/** Writes the first value that the script has returned as the text, in RESP. */
export function putResult(client3: bool, script3: bool): void {
  beginText();
  if (gettop(worker) == 0) pushnil(worker);
  settop(worker, 1);
  putReply(worker, client3, script3);
  settop(worker, 0);
}

/** Writes the error that has ended the script as the text. */
export function putFailure(): void {
  beginText();
  if (type(worker, -1) == TABLE) {
    getField(worker, "err");
    if (type(worker, -1) == STRING) putTop(worker);
    else putText("ERR unknown error");
    pop(worker, 1);
  } else {
    putText("ERR ");
    putTop(worker);
  }
}

/** Writes where the script ended as the text, as @source:line; nothing where that is not known. */
export function putPlace(): void {
  beginText();
  if (!findPlace(currentThread)) return;
  let source = load<u32>(RECORD + RECORD_SOURCE);
  for (let byte = load<u8>(source); byte != 0; byte = load<u8>(++source)) putByte(byte);
  putByte(58);
  // Lua does not know the line of a script that was suspended at its first instruction.
  const line = load<i32>(RECORD + RECORD_LINE);
  putInteger(line < 0 ? max(load<i32>(RECORD + RECORD_BEGIN), 1) : line);
}

/** Finds the innermost function that came with a script: none of C, nor of the prelude, nor the place of one that is gone since its last call. */
function findPlace(state: u32): bool {
  for (let level = 0; getstack(state, level, <u32>RECORD) != 0; level++) {
    if (getinfo(state, cString("Sl"), <u32>RECORD) == 0) return false;
    const what = load<u8>(load<u32>(RECORD + RECORD_WHAT));
    if (what != IN_C && what != IS_GONE && load<u16>(load<u32>(RECORD + RECORD_SOURCE)) != PRELUDE) return true;
  }
  return false;
}

/** Puts the value on top as text. */
function putTop(state: u32): void {
  const kind = type(state, -1);
  if (kind == NIL) putText("nil");
  else if (kind == 1) putText(toboolean(state, -1) != 0 ? "true" : "false");
  else {
    const text = tolstring(state, -1, <u32>LENGTH);
    if (text != 0) {
      putBytes(text, load<u32>(LENGTH));
      return;
    }
    let name = typename(state, kind);
    for (let byte = load<u8>(name); byte != 0; byte = load<u8>(++name)) putByte(byte);
  }
}

/** Lets go of a script that has failed or was suspended: nothing of it runs any more. */
export function drop(): void {
  if (worker == 0) return;
  unref(main, REGISTRY, workerReference);
  dropThreads(main);
  beginThreads(main);
  worker = 0;
}

/** To be called when a script is over, and its result is written. */
export function end(): void {
  lookSeldom(main);
  shrinkBuffers();
}
