// Finds message boundaries in RESP, so that a node in proxy mode can forward the bytes unchanged.
// Reports how many complete commands or replies a chunk contains, and where they end. Only the
// command name is examined, because some commands need special handling.
//
// The names that stop a run (a sequence of forwarded commands) are registered once with
// relayName(). Results are words at relayResult():
//
//   commandRun()   0 status   1 bytes in the run   2 commands that get a reply   3 bytes still needed
//                  With RELAY_NAMED:   4 number of the name   5 offset of the end of that command
//                  With REQUEST_INCOMPLETE:   6 offset at which to resume   7 missing arguments
//   replyRun()     0 status   1 bytes in complete replies   2 complete replies
//                  3, 4 bytes read, including a partial reply
//                  5 offset of the first error reply, or -1
//
// The name table has NAME_SLOTS slots of 24 bytes: the lower-case name zero-padded to 16 bytes (the
// first and last 8 bytes of a longer name), a u32 length (0 for a free slot), and a u32 number.

import { COMMAND_NAME, COMMAND_RUN_AT, PARSED_AT, REPLY_RUN_AT, RESP_STATUS } from "../generated/codec";
import { frameReply, REPLY_COMPLETE, REPLY_INCOMPLETE, REPLY_STATE_BYTES, replyPos } from "./resp-reply";
import {
  parseRequest,
  REQUEST_COMPLETE,
  REQUEST_INCOMPLETE,
  requestArgc,
  requestLeft,
  requestPos,
  requestResume,
  requestWanted,
} from "./resp-request";

/** Status of commandRun(): the run ends before a complete command that needs special handling. */
export const RELAY_NAMED: i32 = RESP_STATUS.named;

/**
 * The number reported for a command that is not in the name table, when the run stops at every
 * command.
 */
export const NAME_NONE: u32 = 0;
/** The number reported for an inline command. */
export const NAME_INLINE: u32 = COMMAND_NAME.inline;

/** Maximum length of a name in the table, in bytes. */
export const MAX_NAME_BYTES: u32 = 32;
/** Must be a power of two, and several times the number of names. */
export const NAME_SLOTS: u32 = 256;

const SLOT_BYTES: u32 = 24;
const NAMES: usize = memory.data(6144, 16);
const RESULT: usize = memory.data(48, 16);
const STATE: usize = memory.data(272, 16);

/** Returns the address of the result of the last call. */
export function relayResult(): u32 {
  return <u32>RESULT;
}

/**
 * Returns the address of the state of the partial reply: REPLY_STATE_BYTES bytes, all zero between
 * replies.
 */
export function relayState(): u32 {
  return <u32>STATE;
}

export function relayStateBytes(): u32 {
  return REPLY_STATE_BYTES;
}

let low: u64 = 0;
let high: u64 = 0;

/**
 * Loads a name of at most MAX_NAME_BYTES into `low` and `high`, in lower case. 16 bytes at `at`
 * must be readable.
 */
// @ts-ignore: decorator
@inline
function readName(at: u32, length: u32): void {
  const first = load<u64>(at) | 0x2020202020202020;
  if (length <= 8) {
    low = first & (<u64>-1 >> (<u64>(8 - length) << 3));
    high = 0;
    return;
  }
  low = first;
  high =
    length > 16
      ? load<u64>(at + length - 8) | 0x2020202020202020
      : (load<u64>(at, 8) | 0x2020202020202020) & (<u64>-1 >> (<u64>(16 - length) << 3));
}

// @ts-ignore: decorator
@inline
function firstSlot(length: u32): u32 {
  return <u32>(((low ^ (high << 7) ^ <u64>length) * 0x9e3779b97f4a7c15) >> 56) & (NAME_SLOTS - 1);
}

/**
 * Registers a name of 1 to MAX_NAME_BYTES bytes under a number from 1 to 254. Registering the name
 * again replaces its number.
 */
export function relayName(name: u32, length: u32, number: u32): void {
  readName(name, length);
  let slot = firstSlot(length);
  while (true) {
    const entry = <u32>NAMES + slot * SLOT_BYTES;
    const held = load<u32>(entry, 16);
    if (held == 0 || (held == length && load<u64>(entry) == low && load<u64>(entry, 8) == high)) {
      store<u64>(entry, low);
      store<u64>(entry, high, 8);
      store<u32>(entry, length, 16);
      store<u32>(entry, number, 20);
      return;
    }
    slot = (slot + 1) & (NAME_SLOTS - 1);
  }
}

/** Returns the number registered for a name, or NAME_NONE. */
// @ts-ignore: decorator
@inline
function numberOf(at: u32, length: u32): u32 {
  if (length - 1 >= MAX_NAME_BYTES) return NAME_NONE;
  readName(at, length);
  let slot = firstSlot(length);
  while (true) {
    const entry = <u32>NAMES + slot * SLOT_BYTES;
    const held = load<u32>(entry, 16);
    if (held == 0) return NAME_NONE;
    if (held == length && load<u64>(entry) == low && load<u64>(entry, 8) == high) return load<u32>(entry, 20);
    slot = (slot + 1) & (NAME_SLOTS - 1);
  }
}

/**
 * Returns the number for the command at `at`, which must be an array whose first argument is
 * complete.
 */
function commandNumber(at: u32): u32 {
  // Skip "*" digits CR LF "$". parseRequest() has already validated both lines.
  let pos = at + 2;
  while (load<u8>(pos) != 10) pos++;
  pos += 2;
  let length = 0;
  while (true) {
    const digit = <u32>load<u8>(pos) - 48;
    if (digit > 9) break;
    length = length * 10 + digit;
    pos++;
  }
  return numberOf(pos + 2, length);
}

/**
 * Returns the number for the partial command at `input`. The input must include the whole command
 * name, or more than MAX_NAME_BYTES of it.
 */
export function relayNumber(input: u32): u32 {
  return commandNumber(input);
}

/**
 * Reads complete commands from the `length` bytes at `input`, and stops at the first command that
 * is inline or has a registered name. With `each`, stops at the first command of any kind. Reads up
 * to 16 bytes past the input. Returns REQUEST_COMPLETE if all input was read, REQUEST_INCOMPLETE,
 * RELAY_NAMED, or the error status of the command that follows the run.
 */
export function commandRun(input: u32, length: u32, each: bool, unauthenticated: bool): i32 {
  const end = input + length;
  let at = input;
  let commands: u32 = 0;
  let status = REQUEST_COMPLETE;
  const result = <u32>RESULT;
  while (at < end) {
    const inline = load<u8>(at) != 42 /* * */;
    requestResume(at, 0);
    status = parseRequest(end, 0, 0, unauthenticated);
    if (status != REQUEST_COMPLETE) break;
    if (requestArgc != 0) {
      const number = inline ? NAME_INLINE : commandNumber(at);
      if (each || number != NAME_NONE) {
        store<u32>(result, number, COMMAND_RUN_AT.name);
        store<u32>(result, requestPos - input, COMMAND_RUN_AT.stopEnd);
        status = RELAY_NAMED;
        break;
      }
      store<u32>(result, at - input, COMMAND_RUN_AT.lastAt);
      commands++;
    } else if (inline) {
      // An empty line gets no reply and does not need to be forwarded.
      store<u32>(result, NAME_INLINE, COMMAND_RUN_AT.name);
      store<u32>(result, requestPos - input, COMMAND_RUN_AT.stopEnd);
      status = RELAY_NAMED;
      break;
    }
    at = requestPos;
  }
  store<u32>(result, status);
  store<u32>(result, at - input, PARSED_AT.read);
  store<u32>(result, commands, PARSED_AT.count);
  if (status == REQUEST_INCOMPLETE) {
    store<u32>(result, requestWanted, PARSED_AT.wanted);
    store<u32>(result, requestPos - input, COMMAND_RUN_AT.resumeAt);
    store<u32>(result, requestLeft, COMMAND_RUN_AT.left);
  }
  return status;
}

/**
 * Resumes a command that is missing `left` arguments, the next of which starts at `input`. The
 * result has the same layout as for commandRun().
 */
export function commandRest(input: u32, length: u32, left: u32): i32 {
  const result = <u32>RESULT;
  requestResume(input, left);
  const status = parseRequest(input + length, 0, 0, false);
  store<u32>(result, status);
  store<u32>(result, requestPos - input, PARSED_AT.read);
  store<u32>(result, requestWanted, PARSED_AT.wanted);
  store<u32>(result, requestPos - input, COMMAND_RUN_AT.resumeAt);
  store<u32>(result, requestLeft, COMMAND_RUN_AT.left);
  return status;
}

/**
 * Reads at most `most` replies from the `length` bytes at `input`, starting with the reply that the
 * state describes. After REPLY_INCOMPLETE, the caller must pass the unread bytes (a partial line)
 * again.
 */
export function replyRun(input: u32, length: u32, most: u32): i32 {
  const state = <u32>STATE;
  const end = input + length;
  let at = input;
  let replies: u32 = 0;
  let read = input;
  let firstError = -1;
  let status = REPLY_COMPLETE;
  while (at < end && replies < most) {
    status = frameReply(at, end, state);
    if (status != REPLY_COMPLETE) {
      if (status == REPLY_INCOMPLETE) read = replyPos;
      break;
    }
    if (load<u8>(at) == 45 /* - */ && firstError < 0) firstError = <i32>(at - input);
    at = replyPos;
    read = at;
    replies++;
  }
  const result = <u32>RESULT;
  store<u32>(result, status);
  store<u32>(result, at - input, REPLY_RUN_AT.whole);
  store<u32>(result, replies, REPLY_RUN_AT.replies);
  store<u32>(result, read - input, REPLY_RUN_AT.read);
  store<u32>(result, read - input, REPLY_RUN_AT.given);
  store<i32>(result, firstError, REPLY_RUN_AT.firstError);
  return status;
}
