// Commands for keys of any type: DEL, UNLINK, EXPIRE and its variants, TTL and its variants, PERSIST
// and RENAME.

import { expiredUpTo, now } from "../clock";
import { RING } from "../features";
import { parsedInteger, parseInteger } from "../number";
import { expiryTime, storedExpiry } from "../records/far-expiry";
import { recordExpiry } from "../records/record";
import { noRoom, NOT_AN_INTEGER, replyErrorWith, replyInteger, replyOk } from "../reply";
import { entryBuryMissing, entryRemove, entrySetExpiry, foundSlot } from "../table/entries";
import { noteHit } from "../table/lookups";
import { entryRename } from "../table/rename";
import { noteGoneMembers } from "../types/gone-members";
import { answer, argument, argumentLength, database, DONE, findKey, hashOf, HOST, refuse, touch, WORD_NX, WORD_XX, wordAt } from "./command";
import { noteAccess } from "./shortcut";

const WORD_GT: u64 = 0x7467;
const WORD_LT: u64 = 0x746c;

export function commandDel(argv: u32, argc: u32, _: u32): i32 {
  let removed: u32 = 0;
  for (let i: u32 = 1; i < argc; i++) {
    const hash = hashOf(argv, i);
    if (findKey(argv, i, hash) != 0) {
      entryRemove(database, foundSlot);
      removed++;
    } else if (!entryBuryMissing(database, hash, argument(argv, i), argumentLength(argv, i))) {
      return refuse(noRoom());
    }
  }
  return answer(removed);
}

export function commandUnlink(argv: u32, argc: u32, hash: u32): i32 {
  return commandDel(argv, argc, hash);
}

export function commandExpire(argv: u32, argc: u32, hash: u32): i32 {
  return expire(argv, argc, hash, 1000, false);
}

export function commandPexpire(argv: u32, argc: u32, hash: u32): i32 {
  return expire(argv, argc, hash, 1, false);
}

export function commandExpireat(argv: u32, argc: u32, hash: u32): i32 {
  return expire(argv, argc, hash, 1000, true);
}

export function commandPexpireat(argv: u32, argc: u32, hash: u32): i32 {
  return argc > 4 ? HOST : expire(argv, argc, hash, 1, true);
}

/** `unit` is 1000 for seconds and 1 for ms. `absolute` means a time since the epoch. */
function expire(argv: u32, argc: u32, hash: u32, unit: i64, absolute: bool): i32 {
  const option: u64 = argc == 4 ? wordAt(argv, 3) : 0;
  if (argc == 4 && option != WORD_NX && option != WORD_XX && option != WORD_GT && option != WORD_LT) return HOST;
  if (!parseInteger(argument(argv, 2), argumentLength(argv, 2))) {
    return refuse(NOT_AN_INTEGER);
  }
  const value = parsedInteger;
  const base: i64 = absolute ? 0 : <i64>now;
  if (value > i64.MAX_VALUE / unit || value < i64.MIN_VALUE / unit || value * unit > i64.MAX_VALUE - base) {
    replyErrorWith("ERR invalid expire time in '", argument(argv, 0), argumentLength(argv, 0), "' command");
    return DONE;
  }
  const record = findKey(argv, 1, hash);
  if (record == 0) {
    return answer(0);
  }
  const expiry = value * unit + base;
  // Only PEXPIREAT and the forms with an option count as an access.
  if (option != 0 || (absolute && unit == 1)) touch(record);
  if (option != 0 && !allowsExpiry(option, <i64>expiryTime(recordExpiry(record)), expiry)) return answer(0);
  // An expiry in the past deletes the key immediately.
  if (expiry <= <i64>expiredUpTo) entryRemove(database, foundSlot);
  else if (!entrySetExpiry(database, foundSlot, storedExpiry(<u64>expiry)) && !RING) return refuse(noRoom());
  return answer(1);
}

/** Returns true if an option allows a new expiry. `before` is 0 for never, which is the latest time. */
function allowsExpiry(option: u64, before: i64, after: i64): bool {
  if (before == 0) return option == WORD_NX || option == WORD_LT;
  return option == WORD_XX || (option == WORD_GT && after > before) || (option == WORD_LT && after < before);
}

export function commandTtl(argv: u32, argc: u32, hash: u32): i32 {
  return replyExpiry(argv, hash, 1000, now);
}

export function commandPttl(argv: u32, argc: u32, hash: u32): i32 {
  return replyExpiry(argv, hash, 1, now);
}

export function commandExpiretime(argv: u32, argc: u32, hash: u32): i32 {
  return replyExpiry(argv, hash, 1000, 0);
}

export function commandPexpiretime(argv: u32, argc: u32, hash: u32): i32 {
  return replyExpiry(argv, hash, 1, 0);
}

/**
 * Replies with the time from `since` to the expiry, in units of `unit` ms: -2 if the key is missing,
 * -1 if it has no expiry.
 */
function replyExpiry(argv: u32, hash: u32, unit: u64, since: u64): i32 {
  const record = findKey(argv, 1, hash);
  noteHit(record);
  if (record == 0) {
    return answer(-2);
  }
  const expiry = recordExpiry(record);
  if (expiry == 0) replyInteger(-1);
  else replyInteger(<i64>((expiryTime(expiry) - since + (unit >> 1)) / unit));
  return DONE;
}

export function commandPersist(argv: u32, argc: u32, hash: u32): i32 {
  const record = findKey(argv, 1, hash);
  if (record == 0 || recordExpiry(record) == 0) {
    return answer(0);
  }
  entrySetExpiry(database, foundSlot, 0);
  return answer(1);
}

export function commandRename(argv: u32, argc: u32, _: u32): i32 {
  return rename(argv, true);
}

export function commandRenamenx(argv: u32, argc: u32, _: u32): i32 {
  return rename(argv, false);
}

function rename(argv: u32, replaces: bool): i32 {
  const hash = hashOf(argv, 1);
  const hashOfTarget = hashOf(argv, 2);
  const target = replaces ? 0 : findKey(argv, 2, hashOfTarget);
  const source = findKey(argv, 1, hash);
  // Equal hashes include the case that both keys are the same.
  if (source == 0 || hash == hashOfTarget) return HOST;
  noteAccess(source);
  if (target != 0) {
    noteAccess(target);
    return answer(0);
  }
  if (!entryRename(database, foundSlot, database, hashOfTarget, argument(argv, 2), argumentLength(argv, 2))) return HOST;
  noteGoneMembers(findKey(argv, 2, hashOfTarget));
  if (!replaces) return answer(1);
  replyOk();
  return DONE;
}
