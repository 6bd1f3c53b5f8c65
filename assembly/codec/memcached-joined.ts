// Merges consecutive single-key memcached gets into one multi-key get, and splits the reply again.
// memcached writes the reply to each get separately, which costs the server and the reader ten
// times as much as one key of a multi-key get.
//
//   client to node    get a CR LF get b CR LF get c CR LF     VALUE a … END   END   VALUE c … END
//   node to server    get a b c CR LF                         VALUE a …             VALUE c … END
//
// memcached returns keys in request order and omits missing keys, so a skipped key is a miss. This
// only works for distinct keys: with duplicates, it is impossible to know which one missed. A
// repeated key therefore starts a new group. A get is answered once the line after its value has
// arrived.
//
// Each group is a record of 6 words at memcachedJoinedGroups(). The last result word of
// memcachedRun() is the number of groups.
//
//   0 start offset   1 end offset   2 number of gets   3 preceding requests that expect a reply
//   4 address of the merged request line   5 length of that line

import { JOINED_GROUP, MEMCACHED, MEMCACHED_STATUS, REPLY_RUN_AT } from "../generated/codec";
import {
  blockOf,
  isValueLine,
  MEMCACHED_REPLY_COMPLETE,
  MEMCACHED_REPLY_INCOMPLETE,
  MEMCACHED_REPLY_LONG_LINE,
} from "./memcached-reply";
import { findByte, MAX_LINE_BYTES } from "./text";

/** Maximum number of groups in a run. Further requests are forwarded unchanged. */
const MAX_GROUPS: u32 = 64;
const GROUP_BYTES: u32 = MEMCACHED.groupBytes;
const GROUPS: usize = memory.data(1536, 16);

/**
 * Maximum length of a merged line, including its line ending. memcached reads longer lines more
 * slowly.
 */
const MAX_JOINED_BYTES: u32 = 2048;
/** Maximum number of gets in a group. */
const MAX_JOINED_GETS: u32 = 256;

/**
 * Size of the hash set that detects repeated keys in a group: four slots per key. Each slot holds a
 * generation and a hash.
 */
const PLACES: u32 = 1024;
const SEEN: usize = memory.data(8192, 16);
const MULTIPLIER: u64 = 0x9e3779b97f4a7c15;

/** Identifies the current group. Slots with any other generation are free. */
let generation: u32 = 0;
let groups: u32 = 0;
let gets: u32 = 0;
let groupCommand: i32 = 0;
let groupStart: u32 = 0;
let groupBefore: u32 = 0;
let line: u32 = 0;
let lineAt: u32 = 0;

export function memcachedJoinedGroups(): u32 {
  return <u32>GROUPS;
}

/**
 * Starts a run. Merged lines are written from `out`. They take at most 16 bytes more than the
 * requests that they replace.
 */
export function startJoining(out: u32): void {
  groups = 0;
  gets = 0;
  line = out;
  lineAt = out;
}

/**
 * Adds a get (`command` 0) or gets (`command` 1) for the key [key, keyEnd). The request starts at
 * `at` and follows `before` requests that expect a reply.
 */
export function joinGet(command: i32, at: u32, key: u32, keyEnd: u32, before: u32): void {
  const length = keyEnd - key;
  const hasRoom = gets != 0 && gets < MAX_JOINED_GETS && command == groupCommand && lineAt - line + length + 3 <= MAX_JOINED_BYTES;
  if (!hasRoom || hasCome(key, keyEnd)) {
    endJoining(at);
    generation++;
    hasCome(key, keyEnd);
    groupCommand = command;
    groupStart = at;
    groupBefore = before;
    store<u32>(line, 0x73746567 /* gets */);
    lineAt = line + 3 + <u32>command;
  }
  store<u8>(lineAt, 32);
  memory.copy(lineAt + 1, key, length);
  lineAt += length + 1;
  gets++;
}

/** Closes the current group, if any, before the request at `at`. Returns the number of groups. */
export function endJoining(at: u32): u32 {
  if (gets > 1 && groups < MAX_GROUPS) {
    store<u16>(lineAt, 0x0a0d);
    lineAt += 2;
    const group = <u32>GROUPS + groups * GROUP_BYTES;
    store<u32>(group, groupStart);
    store<u32>(group, at, JOINED_GROUP.end * 4);
    store<u32>(group, gets, JOINED_GROUP.gets * 4);
    store<u32>(group, groupBefore, JOINED_GROUP.before * 4);
    store<u32>(group, line, JOINED_GROUP.line * 4);
    store<u32>(group, lineAt - line, JOINED_GROUP.lineLength * 4);
    groups++;
    line = lineAt;
  }
  gets = 0;
  return groups;
}

/**
 * Adds the key to the group's set, and returns true if it was already there. False positives occur
 * about once in four billion.
 */
function hasCome(key: u32, end: u32): bool {
  let hash: u64 = end - key;
  for (; key + 8 <= end; key += 8) {
    hash = (hash ^ load<u64>(key)) * MULTIPLIER;
    hash ^= hash >> 32;
  }
  for (; key < end; key++) hash = (hash ^ <u64>load<u8>(key)) * MULTIPLIER;
  const entry = (<u64>generation << 32) | (hash >> 32);
  let place = <u32>(hash >> 20) & (PLACES - 1);
  while (true) {
    const address = SEEN + (<usize>place << 3);
    const held = load<u64>(address);
    if (held == entry) return true;
    if (<u32>(held >> 32) != generation) {
      store<u64>(address, entry);
      return false;
    }
    place = (place + 1) & (PLACES - 1);
  }
}

// ---- Splitting the reply ----

/**
 * Status of memcachedPartReply(): the reply ended with a line that is not a value. That line is
 * the reply to every get that has no value.
 */
const JOINED_ERROR: i32 = MEMCACHED_STATUS.joinedError;

/** "END" and its line ending as a little-endian word. */
const END_: u64 = 0x0a0d444e45;
const FIVE_BYTES: u64 = 0xffffffffff;

/**
 * Splits the reply to a merged get, or the part of it that is in the `length` bytes at `input`.
 * Reads up to 8 bytes past the input. `keys` is the line that was sent, and `left` is the number of
 * unanswered gets.
 *
 * The individual replies are written at `out`. They take at most `length` bytes plus 5 per get, and
 * up to 8 further bytes are overwritten.
 *
 * `result` and `state` are as for memcachedReplyRun(), with one extra state word: the offset in
 * `keys` of the next key to answer. The third state word is set if that key's value has arrived.
 * With JOINED_ERROR, reading stops before the error line, and the second result word is the length
 * of that line.
 */
export function memcachedPartReply(input: u32, length: u32, keys: u32, left: u32, out: u32, state: u32, result: u32): i32 {
  const end = input + length;
  let need = load<u32>(state);
  let hasValue = load<u32>(state, 8) != 0;
  let key = keys + load<u32>(state, 12);
  if (key == keys) key = afterKey(keys);
  let at = input;
  let to = out;
  let replies: u32 = 0;
  let lineBytes: u32 = 0;
  let status = MEMCACHED_REPLY_INCOMPLETE;
  while (at < end) {
    if (need != 0) {
      const part = min(need, end - at);
      memory.copy(to, at, part);
      need -= part;
      at += part;
      to += part;
      continue;
    }
    const limit = end - at > MAX_LINE_BYTES ? at + MAX_LINE_BYTES + 1 : end;
    const lineFeed = findByte(at, limit, 10);
    if (lineFeed == limit) {
      if (limit - at > MAX_LINE_BYTES) status = MEMCACHED_REPLY_LONG_LINE;
      break;
    }
    lineBytes = lineFeed + 1 - at;
    const word = load<u64>(at);
    if (isValueLine(word)) {
      const nameEnd = findByte(at + 6, lineFeed, 32);
      let passed: u32 = hasValue ? 1 : 0;
      let found = hasValue ? afterKey(key) : key;
      while (passed < left - replies && !isKey(found, at + 6, nameEnd)) {
        found = afterKey(found);
        passed++;
      }
      need = blockOf(at + 6, lineFeed - 1, 2);
      if (passed >= left - replies || need == 0 || load<u8>(lineFeed - 1) != 13) {
        status = MEMCACHED_REPLY_LONG_LINE;
        break;
      }
      to = writeEnds(to, passed);
      replies += passed;
      key = found;
      hasValue = true;
      memory.copy(to, at, lineBytes);
      to += lineBytes;
      at += lineBytes;
    } else if ((word & FIVE_BYTES) == END_) {
      to = writeEnds(to, left - replies);
      replies = left;
      at += lineBytes;
      hasValue = false;
      status = MEMCACHED_REPLY_COMPLETE;
      break;
    } else {
      if (hasValue) {
        to = writeEnds(to, 1);
        replies++;
        hasValue = false;
      }
      status = <u32>load<u8>(at) - 65 > 25 ? MEMCACHED_REPLY_LONG_LINE : JOINED_ERROR;
      break;
    }
  }
  store<u32>(state, need);
  store<u32>(state, hasValue ? 1 : 0, 8);
  store<u32>(state, status == MEMCACHED_REPLY_INCOMPLETE ? key - keys : 0, 12);
  store<u32>(result, status);
  store<u32>(result, lineBytes, REPLY_RUN_AT.whole);
  store<u32>(result, replies, REPLY_RUN_AT.replies);
  store<u32>(result, at - input, REPLY_RUN_AT.read);
  store<u32>(result, to - out, REPLY_RUN_AT.given);
  return status;
}

function writeEnds(to: u32, count: u32): u32 {
  for (; count != 0; count--) {
    store<u64>(to, END_);
    to += 5;
  }
  return to;
}

/** Returns the address of the word after the word at `key`. */
function afterKey(key: u32): u32 {
  while (!isKeyEnd(key)) key++;
  return key + 1;
}

/** Returns true if the word at `key` equals [name, nameEnd). */
function isKey(key: u32, name: u32, nameEnd: u32): bool {
  for (; name + 8 <= nameEnd; name += 8) {
    if (load<u64>(key) != load<u64>(name)) return false;
    key += 8;
  }
  for (; name < nameEnd; name++) if (load<u8>(key++) != load<u8>(name)) return false;
  return isKeyEnd(key);
}

/** A key can contain control characters, including CR. */
function isKeyEnd(at: u32): bool {
  return load<u8>(at) == 32 || load<u8>(at) == 10 || load<u16>(at) == 0x0a0d;
}
