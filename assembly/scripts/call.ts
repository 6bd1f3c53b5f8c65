// Implements redis.call() and redis.pcall(). The arguments are passed to the kernel as one block in
// the kernel's own layout, and the reply comes back as RESP.
//
// A request contains the address and length (u32) of each argument, followed by the argument bytes
// with a one-byte gap between arguments. The addresses refer to the kernel's memory.

import { beginText, copyOver, requestRoom, setRaiser, textLength, textStart } from "./buffers";
import { runInKernel, wasSlow } from "./kernel-call";
import { createtable, error, gettop, NUMBER, pushboolean, STRING, stringLength, stringText, tonumber, typeAt, valueAt } from "./lua";
import { pushReply } from "./replies-in";
import { fail, push, putNumber, setField } from "./text";
import { reportWork, spend, VALUE_WORK } from "./work";

/** Runs the command in the `bytes` bytes at `request`, and returns the address of its reply. */
// @ts-ignore: decorator
@external("host", "runCommand")
declare function runCommand(count: i32, request: u32, bytes: u32): u32;

/**
 * Returns the address in the kernel's memory at which the host will place a request of this size,
 * or 0 if there is not enough memory.
 */
// @ts-ignore: decorator
@external("host", "placeRequest")
declare function placeRequest(bytes: u32): u32;

/**
 * Returns 1 if the client may run the command in a request, 0 if not, and -1 if the command is
 * unknown.
 */
// @ts-ignore: decorator
@external("host", "mayRun")
declare function mayRun(count: i32, request: u32, bytes: u32): i32;

/** Estimates the work of the command in a request, which has just run. */
// @ts-ignore: decorator
@external("host", "commandWork")
declare function commandWork(count: i32, request: u32, bytes: u32): i32;

/** The work charged for a command whose running time does not depend on the size of its keys. */
const COMMAND_WORK: i32 = 300;
/**
 * The number of constant-time commands between two work reports. Even these commands may copy a
 * large value.
 */
const REPORT_COMMANDS: i32 = 32;
/** Any other command counts as this many constant-time commands. */
const SLOW_WEIGHT: i32 = 8;
let commandsLeft: i32 = REPORT_COMMANDS;

/** The first byte of an error reply. */
const MINUS: u8 = 45;
/** Extra bytes after a request that are copied along with it. */
const SPARE_BYTES: u32 = 32;

/** The kernel address for requests of at most `targetBytes` bytes. */
let target: u32 = 0;
let targetBytes: u32 = 0;

export function setTarget(address: u32, bytes: u32): void {
  target = address;
  targetBytes = bytes;
}

let request: u32 = 0;

export function redisCall(state: u32): i32 {
  return call(state, true);
}

export function redisPcall(state: u32): i32 {
  return call(state, false);
}

function call(state: u32, raises: bool): i32 {
  const count = gettop(state);
  if (count == 0) return refuse(state, "ERR Please specify at least one argument for this redis lib call", raises);
  const bytes = gather(state, count);
  if (bytes == 0) return refuse(state, "ERR Lua redis lib command arguments must be strings or integers", raises);
  let reply = bytes <= targetBytes ? runInKernel(count, request, bytes, target) : 0;
  const mayBeSlow = reply == 0 || wasSlow;
  if (reply == 0) reply = runCommand(count, request, bytes);
  spend(mayBeSlow ? commandWork(count, request, bytes) : COMMAND_WORK);
  // Report regularly, because the host's clock measures commands better than any estimate.
  commandsLeft -= mayBeSlow ? SLOW_WEIGHT : 1;
  if (commandsLeft <= 0) {
    commandsLeft = REPORT_COMMANDS;
    reportWork();
  }
  pushReply(state, reply);
  return raises && load<u8>(reply) == MINUS ? error(state) : 1;
}

export function mayRunCommand(state: u32): i32 {
  const count = gettop(state);
  if (count == 0) return refuse(state, "ERR Please specify at least one argument for this redis lib call", true);
  const bytes = gather(state, count);
  if (bytes == 0) return refuse(state, "ERR Lua redis lib command arguments must be strings or integers", true);
  const answer = mayRun(count, request, bytes);
  if (answer < 0) return refuse(state, "ERR Invalid command passed to redis.acl_check_cmd()", true);
  pushboolean(state, answer);
  return 1;
}

/**
 * Builds the request from the arguments and returns its size in bytes. Returns 0 if an argument is
 * neither a string nor a number.
 */
function gather(state: u32, count: i32): u32 {
  setRaiser(state);
  let at: u32 = count << 3;
  let room = at + 1024;
  request = requestRoom(room + SPARE_BYTES);
  for (let index = 0; index < count; index++) {
    const value = valueAt(state, index);
    const kind = typeAt(value);
    let text: u32;
    let length: u32;
    if (kind == STRING) {
      text = stringText(value);
      length = stringLength(value);
    } else if (kind == NUMBER) {
      // Lua's own conversion would write fewer digits.
      beginText();
      putNumber(tonumber(state, index + 1), 0);
      text = textStart;
      length = textLength();
    } else return 0;
    spend(VALUE_WORK + (length >> 1));
    if (room - at <= length) {
      room = at + length + 1024;
      request = requestRoom(room + SPARE_BYTES);
    }
    const pair = request + (index << 3);
    store<u32>(pair, target + at);
    store<u32>(pair, length, 4);
    copyOver(request + at, text, length);
    // The host's readNumber() identifies an argument by its address, so no argument may start where
    // another ends.
    at += length + 1;
  }
  const bytes = (at + 3) & ~3;
  if (bytes > targetBytes) moveTo(state, count, bytes);
  return bytes;
}

/** Relocates the addresses of a large request to another area of the kernel's memory. */
function moveTo(state: u32, count: i32, bytes: u32): void {
  const address = placeRequest(bytes);
  if (address == 0) fail(state, "the node has no memory for the arguments of this command");
  for (let pair = request, end = request + (count << 3); pair < end; pair += 8) store<u32>(pair, load<u32>(pair) - target + address);
}

function refuse(state: u32, text: string, raises: bool): i32 {
  createtable(state, 0, 2);
  push(state, text);
  setField(state, "err");
  pushboolean(state, 1);
  setField(state, "ignore_error_stats_update");
  return raises ? error(state) : 1;
}
