// Commands for keys of any type: DEL, UNLINK, EXPIRE and its variants, TTL, PTTL and PERSIST.

import { expiredUpTo, now } from "../clock";
import { RING } from "../features";
import { parsedInteger, parseInteger } from "../number";
import { expiryTime, storedExpiry } from "../records/far-expiry";
import { recordExpiry } from "../records/record";
import { noRoom, NOT_AN_INTEGER, replyErrorWith, replyInteger } from "../reply";
import { entryBuryMissing, entryRemove, entrySetExpiry, foundSlot } from "../table/entries";
import { noteHit } from "../table/lookups";
import { answer, argument, argumentLength, database, DONE, findKey, hashOf, refuse } from "./command";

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
  return expire(argv, hash, 1000, false);
}

export function commandPexpire(argv: u32, argc: u32, hash: u32): i32 {
  return expire(argv, hash, 1, false);
}

export function commandExpireat(argv: u32, argc: u32, hash: u32): i32 {
  return expire(argv, hash, 1000, true);
}

/** `unit` is 1000 for seconds and 1 for ms. `absolute` means a time since the epoch. */
function expire(argv: u32, hash: u32, unit: i64, absolute: bool): i32 {
  if (!parseInteger(argument(argv, 2), argumentLength(argv, 2))) {
    return refuse(NOT_AN_INTEGER);
  }
  const value = parsedInteger;
  const base: i64 = absolute ? 0 : <i64>now;
  if (value > i64.MAX_VALUE / unit || value < i64.MIN_VALUE / unit || value * unit > i64.MAX_VALUE - base) {
    replyErrorWith("ERR invalid expire time in '", argument(argv, 0), argumentLength(argv, 0), "' command");
    return DONE;
  }
  if (findKey(argv, 1, hash) == 0) {
    return answer(0);
  }
  const expiry = value * unit + base;
  // An expiry in the past deletes the key immediately.
  if (expiry <= <i64>expiredUpTo) entryRemove(database, foundSlot);
  else if (!entrySetExpiry(database, foundSlot, storedExpiry(<u64>expiry)) && !RING) return refuse(noRoom());
  return answer(1);
}

export function commandTtl(argv: u32, argc: u32, hash: u32): i32 {
  return timeLeft(argv, hash, 1000);
}

export function commandPttl(argv: u32, argc: u32, hash: u32): i32 {
  return timeLeft(argv, hash, 1);
}

/** Replies with the TTL in units of `unit` ms: -2 if the key is missing, -1 if it has no expiry. */
function timeLeft(argv: u32, hash: u32, unit: u64): i32 {
  const record = findKey(argv, 1, hash);
  noteHit(record);
  if (record == 0) {
    return answer(-2);
  }
  const expiry = recordExpiry(record);
  if (expiry == 0) replyInteger(-1);
  else replyInteger(<i64>((expiryTime(expiry) - now + (unit >> 1)) / unit));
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
