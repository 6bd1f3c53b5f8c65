// Finds message boundaries in the memcached text protocol, so that a node in proxy mode can forward
// the bytes unchanged. Reports how many complete requests or replies a chunk contains, and where
// they end.
//
// Replies carry no id, so they are matched to requests by counting. For some requests the number of
// replies is unpredictable: a request with noreply or the meta flag q may get no reply or an error,
// and stats replies with many kinds of lines. A run (a sequence of requests) that contains such a
// request is *marked*: a "version" request is sent after it, and everything up to the reply to that
// request belongs to the run.
//
// A request that the server would frame differently than this parser must not be sent, because the
// server would interpret its remainder as further requests. Such a request stops the run.
//
// Results are words at memcachedRelayResult():
//
//   memcachedRun()       0 status   1 bytes in the run   2 requests that expect a reply
//                        3 bytes still needed
//                        With MEMCACHED_STOP:
//                        4 reason   5 offset of the end of that request, possibly past the input
//                        6 "version" requests in the run   7 1 if the run must be marked
//                        With MEMCACHED_INCOMPLETE in a data block, for the partial request:
//                        8 1 if it expects a reply   9 1 if it must be marked
//                        10 1 if everything but its data block has been read
//                        11 groups of gets that can be merged (see memcached-joined.ts)
//   memcachedReplyRun()  0 status   1 bytes in complete replies   2 complete replies, or marks
//                        3 bytes read, including a partial reply
//                        4 reply bytes: all bytes read except the last mark
//
// The state of a partial reply is four u32 values: the missing bytes of its data block, including
// CR LF; 1 if the reply ends after that block; 1 if one of its lines has been read; and a word for
// memcachedPartReply().

import { MEMCACHED_RUN, MEMCACHED_STATUS, REPLY_RUN_AT } from "../generated/codec";
import { endJoining, joinGet, startJoining } from "./memcached-joined";
import {
  blockOf,
  isValueLine,
  MEMCACHED_REPLY_COMPLETE,
  MEMCACHED_REPLY_INCOMPLETE,
  MEMCACHED_REPLY_LONG_LINE,
} from "./memcached-reply";
import {
  isGet,
  MEMCACHED_COMPLETE,
  MEMCACHED_INCOMPLETE,
  MEMCACHED_LONG_LINE,
  memcachedCommand,
  memcachedDataBytes,
  memcachedDiscard,
  memcachedKey,
  memcachedKeyEnd,
  memcachedLineEnd,
  memcachedNoreply,
  memcachedPos,
  memcachedRequest,
  memcachedWanted,
  memcachedWords,
} from "./memcached-request";
import { findByte, MAX_LINE_BYTES } from "./text";

/** Status of memcachedRun(): the run is followed by a request that cannot be forwarded. */
export const MEMCACHED_STOP: i32 = 32;

/** Stop reason: the request is quit. The errors of memcachedRequest() are also stop reasons. */
const STOP_QUIT: u32 = MEMCACHED_STATUS.quit;
/** Stop reason: the line may make the server close the connection. */
const STOP_SERVER_LINE: u32 = MEMCACHED_STATUS.serverLine;
/**
 * Stop reason: an ms request has so many flags that the server would parse its data as requests.
 */
const STOP_MANY_FLAGS: u32 = MEMCACHED_STATUS.manyFlags;
/** Stop reason: a gat or gats line is too long for the server, but can be sent in parts. */
const STOP_LONG_GAT: u32 = 36;

/**
 * Maximum line length, including the line ending, that memcached accepts regardless of how the
 * bytes arrive. It does not apply to get and gets.
 */
const MAX_SERVER_LINE_BYTES: u32 = 2048;
/** Maximum number of ms flags that memcached accepts. With more, it parses the data as requests. */
const MAX_MS_FLAGS: u32 = 16;

/** Indexes into COMMANDS in memcached-request.ts. */
const GETS: i32 = 1;
const GATS: i32 = 3;
const VERSION: i32 = 15;
const STATS: i32 = 17;
const QUIT: i32 = 18;
const FIRST_META: i32 = 19;
const MS: i32 = 20;

const RESULT: usize = memory.data(48, 16);
const STATE: usize = memory.data(16, 16);

export function memcachedRelayResult(): u32 {
  return <u32>RESULT;
}

/** Returns the address of the state of the partial reply. The state is all zero between replies. */
export function memcachedReplyState(): u32 {
  return <u32>STATE;
}

/** Returns true if the line at `pos` contains a word that starts with q. */
function hasQuietFlag(pos: u32, end: u32): bool {
  while (pos < end) {
    pos = findByte(pos, end, 32) + 1;
    if (pos < end && load<u8>(pos) == 113) return true;
  }
  return false;
}

/**
 * Returns the reason why the request just parsed, which starts at `pos`, cannot be forwarded, or 0
 * if it can.
 */
function reasonToStop(pos: u32): u32 {
  const command = memcachedCommand;
  if (command == QUIT) return STOP_QUIT;
  if (memcachedLineEnd - pos > MAX_SERVER_LINE_BYTES && !isGet(pos)) {
    return command > GETS && command <= GATS ? STOP_LONG_GAT : STOP_SERVER_LINE;
  }
  return command == MS && memcachedWords - 1 > MAX_MS_FLAGS ? STOP_MANY_FLAGS : 0;
}

/**
 * Returns true if the request just parsed, which starts at `pos`, gets an unpredictable number of
 * replies.
 */
function isUnsure(pos: u32): bool {
  const command = memcachedCommand;
  return memcachedNoreply || command == STATS || (command >= FIRST_META && hasQuietFlag(pos, memcachedLineEnd));
}

/**
 * Reads complete requests from the `length` bytes at `input`, up to the first request that cannot
 * be forwarded. Returns MEMCACHED_COMPLETE if all input was read, MEMCACHED_INCOMPLETE or
 * MEMCACHED_STOP. A data block larger than `maxBytes` is not forwarded. Merged get lines are
 * written at `lines` (see startJoining()), unless `lines` is 0.
 */
export function memcachedRun(input: u32, length: u32, maxBytes: u32, lines: u32): i32 {
  const end = input + length;
  const result = <u32>RESULT;
  let at = input;
  let answered: u32 = 0;
  let versions: u32 = 0;
  let unsure: u32 = 0;
  let status = MEMCACHED_COMPLETE;
  let reason: u32 = 0;
  let stopEnd: u64 = 0;
  store<u32>(result, 0, MEMCACHED_RUN.isInBlock * 4);
  startJoining(lines);
  while (at < end) {
    status = memcachedRequest(at, end, maxBytes, 0, 0, 0);
    if (status == MEMCACHED_INCOMPLETE && memcachedDataBytes < 0) break;
    if (status == MEMCACHED_COMPLETE || status == MEMCACHED_INCOMPLETE) {
      reason = reasonToStop(at);
      stopEnd = reason == STOP_MANY_FLAGS ? <u64>memcachedLineEnd + <u64>memcachedDataBytes + 2 : <u64>memcachedPos;
      if (reason == 0 && status == MEMCACHED_INCOMPLETE) {
        store<u32>(result, memcachedNoreply ? 0 : 1, MEMCACHED_RUN.blockAnswered * 4);
        store<u32>(result, isUnsure(at) ? 1 : 0, MEMCACHED_RUN.blockIsMarked * 4);
        store<u32>(result, 1, MEMCACHED_RUN.isInBlock * 4);
        break;
      }
      // An overlong line with a data block closes the connection, so the end of the block is
      // irrelevant.
    } else {
      reason = <u32>status;
      stopEnd = <u64>memcachedPos + memcachedDiscard;
      if (status == MEMCACHED_LONG_LINE) stopEnd = end;
    }
    if (reason != 0) {
      status = MEMCACHED_STOP;
      store<u32>(result, reason, MEMCACHED_RUN.stop * 4);
      store<u32>(result, <u32>(stopEnd - input), MEMCACHED_RUN.stopEnd * 4);
      break;
    }
    if (lines != 0) {
      if (memcachedCommand <= GETS && memcachedWords == 1) joinGet(memcachedCommand, at, memcachedKey, memcachedKeyEnd, answered);
      else endJoining(at);
    }
    if (!memcachedNoreply) answered++;
    if (memcachedCommand == VERSION) versions++;
    if (isUnsure(at)) unsure = 1;
    at = memcachedPos;
  }
  store<u32>(result, status);
  store<u32>(result, at - input, MEMCACHED_RUN.end * 4);
  store<u32>(result, answered, MEMCACHED_RUN.answered * 4);
  store<u32>(result, status == MEMCACHED_INCOMPLETE ? memcachedWanted : 0, MEMCACHED_RUN.wanted * 4);
  store<u32>(result, versions, MEMCACHED_RUN.versions * 4);
  store<u32>(result, unsure, MEMCACHED_RUN.isMarked * 4);
  store<u32>(result, endJoining(at), MEMCACHED_RUN.groups * 4);
  return status;
}

/** "VERSION " as a little-endian word. */
const VERSION_: u64 = 0x204e4f4953524556;

/**
 * Reads at most `most` replies from the `length` bytes at `input`, starting with the reply that the
 * state describes. If `most` is negative, reads until -most replies to "version" have been seen.
 * Reads up to 8 bytes past the input. After MEMCACHED_REPLY_INCOMPLETE, the caller must pass the
 * unread bytes (a partial line) again.
 */
export function memcachedReplyRun(input: u32, length: u32, most: i32): i32 {
  const state = <u32>STATE;
  const end = input + length;
  const isMarked = most < 0;
  const wanted: u32 = isMarked ? -most : most;
  let need = load<u32>(state);
  let endsBehind = load<u32>(state, 4) != 0;
  let isBegun = load<u32>(state, 8) != 0;
  let at = input;
  let whole = input;
  let given = input;
  let replies: u32 = 0;
  let status = MEMCACHED_REPLY_COMPLETE;
  while (at < end && replies < wanted) {
    if (need != 0) {
      const part = min(need, end - at);
      need -= part;
      at += part;
      if (need == 0 && endsBehind) {
        endsBehind = false;
        isBegun = false;
        if (!isMarked) {
          replies++;
          whole = at;
        }
      }
      given = at;
      continue;
    }
    const limit = end - at > MAX_LINE_BYTES ? at + MAX_LINE_BYTES + 1 : end;
    const lineFeed = findByte(at, limit, 10);
    if (lineFeed == limit) {
      status = limit - at > MAX_LINE_BYTES ? MEMCACHED_REPLY_LONG_LINE : MEMCACHED_REPLY_INCOMPLETE;
      break;
    }
    const first = <u32>load<u8>(at);
    const word = load<u64>(at);
    const isValue = isValueLine(word);
    if (isValue || (first == 86 && (word >> 8 & 0xffff) == 0x2041) /* VA */) {
      need = isValue ? blockOf(at + 6, lineFeed - 1, 2) : blockOf(at + 3, lineFeed - 1, 0);
      if (need == 0 || load<u8>(lineFeed - 1) != 13) {
        status = MEMCACHED_REPLY_LONG_LINE;
        break;
      }
      endsBehind = !isValue;
      isBegun = true;
    } else if (first - 48 > 9 && first - 65 > 25) {
      status = MEMCACHED_REPLY_LONG_LINE;
      break;
    } else if (isMarked) {
      isBegun = false;
      if (word == VERSION_ && ++replies == wanted) {
        at = lineFeed + 1;
        whole = at;
        break;
      }
    } else {
      isBegun = false;
      replies++;
    }
    at = lineFeed + 1;
    given = at;
    if (!isMarked && !isBegun) whole = at;
  }
  if (status == MEMCACHED_REPLY_COMPLETE && replies < wanted && (isMarked || isBegun)) status = MEMCACHED_REPLY_INCOMPLETE;
  store<u32>(state, need);
  store<u32>(state, endsBehind ? 1 : 0, 4);
  store<u32>(state, isBegun ? 1 : 0, 8);
  const result = <u32>RESULT;
  store<u32>(result, status);
  store<u32>(result, whole - input, REPLY_RUN_AT.whole);
  store<u32>(result, replies, REPLY_RUN_AT.replies);
  store<u32>(result, at - input, REPLY_RUN_AT.read);
  store<u32>(result, given - input, REPLY_RUN_AT.given);
  return status;
}
