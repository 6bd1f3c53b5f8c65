// Shortcuts for the hash commands with a FIELDS list: HTTL and its variants, HEXPIRE and HGETDEL.

import { expiredUpTo, now } from "../clock";
import { expiryOf, valueAt, valueLength } from "../collections/element";
import { HASH } from "../collections/kinds";
import { RING } from "../features";
import { parsedInteger } from "../number";
import { BULK_OVERHEAD, noRoom, outEnd, outNext, replyArray, replyBulkCalled, replyInteger, replyNull, setOutput } from "../reply";
import { hasRoom } from "../table/room";
import { record, settle } from "../types/collection";
import { fieldExpire } from "../types/fields";
import { find, remove } from "../types/named";
import { hasRoomFor, OTHER, peekKey } from "./collection";
import { argument, argumentLength, DONE, HOST, readInteger, refuse, touch, wordAt } from "./command";

const WORD_FIELDS: u64 = 0x73646c656966;
const MAX_FIELDS: u32 = 256;
/** The maximum length of an integer reply. */
const INTEGER_BYTES: u32 = 24;
/** The overhead of an expiring field. Equal to FIELD_BYTES in src/commands/hash/field-expiry.ts. */
const FIELD_BYTES: u64 = 128;

// The reply codes for a field.
const MISSING: i64 = -2;
const NO_EXPIRY: i64 = -1;
const EXPIRY_SET: i64 = 1;

/**
 * Opens the hash at argv[1] for the fields from argv[first] on. Returns false unless the command is
 * valid, and the output has space for one integer per field.
 */
function openFields(argv: u32, argc: u32, hash: u32, first: u32): bool {
  const count = argc - first;
  if (wordAt(argv, first - 2) != WORD_FIELDS || !readInteger(argv, first - 1) || parsedInteger != <i64>count) return false;
  return count <= MAX_FIELDS && hasRoomFor(count * INTEGER_BYTES) && peekKey(argv, 1, hash, HASH) != OTHER;
}

/** Returns the element of the field in an argument, or 0. */
function findField(argv: u32, index: u32): u32 {
  return record == 0 ? 0 : find(argument(argv, index), argumentLength(argv, index));
}

export function commandHttl(argv: u32, argc: u32, hash: u32): i32 {
  return replyExpiries(argv, argc, hash, 1000, now);
}
export function commandHpttl(argv: u32, argc: u32, hash: u32): i32 {
  return replyExpiries(argv, argc, hash, 1, now);
}
export function commandHexpiretime(argv: u32, argc: u32, hash: u32): i32 {
  return replyExpiries(argv, argc, hash, 1000, 0);
}
export function commandHpexpiretime(argv: u32, argc: u32, hash: u32): i32 {
  return replyExpiries(argv, argc, hash, 1, 0);
}

/** Replies with the time from `since` to the expiry of each field, in units of `unit` ms. */
function replyExpiries(argv: u32, argc: u32, hash: u32, unit: f64, since: u64): i32 {
  if (!openFields(argv, argc, hash, 4)) return HOST;
  replyArray(argc - 4);
  for (let i: u32 = 4; i < argc; i++) {
    const element = findField(argv, i);
    const expiry: u64 = element == 0 ? 0 : expiryOf(element);
    if (expiry == 0) replyInteger(element == 0 ? MISSING : NO_EXPIRY);
    else replyInteger(<i64>floor((<f64>expiry - <f64>since + unit / 2) / unit));
  }
  return DONE;
}

export function commandHexpire(argv: u32, argc: u32, hash: u32): i32 {
  if (RING || !readInteger(argv, 2) || <u64>parsedInteger > <u64>u32.MAX_VALUE) return HOST;
  const expiry = now + <u64>parsedInteger * 1000;
  if (expiry <= expiredUpTo || !openFields(argv, argc, hash, 5)) return HOST;
  let bytes: u64 = 0;
  for (let i: u32 = 5; i < argc; i++) bytes += <u64>argumentLength(argv, i) * 2 + FIELD_BYTES;
  if (bytes > <u64>i32.MAX_VALUE || !hasRoom(<u32>bytes)) return HOST;
  const start = outNext;
  let hasChanged = false;
  replyArray(argc - 5);
  for (let i: u32 = 5; i < argc; i++) {
    if (findField(argv, i) == 0) {
      replyInteger(MISSING);
    } else if (fieldExpire(argument(argv, i), argumentLength(argv, i), <f64>expiry)) {
      replyInteger(EXPIRY_SET);
      hasChanged = true;
    } else {
      setOutput(start, outEnd);
      return refuse(noRoom());
    }
  }
  if (hasChanged) settle();
  return DONE;
}

export function commandHgetdel(argv: u32, argc: u32, hash: u32): i32 {
  if (!openFields(argv, argc, hash, 4)) return HOST;
  // A removal cannot be undone, so the whole reply must be known to fit.
  let bytes = (argc - 4) * BULK_OVERHEAD;
  for (let i: u32 = 4; i < argc; i++) {
    if (findField(argv, i) != 0) bytes += valueLength;
    if (!hasRoomFor(bytes)) return HOST;
  }
  if (record != 0) touch(record);
  let hasChanged = false;
  replyArray(argc - 4);
  for (let i: u32 = 4; i < argc; i++) {
    if (findField(argv, i) == 0) {
      replyNull();
      continue;
    }
    replyBulkCalled(valueAt, valueLength);
    remove(argument(argv, i), argumentLength(argv, i));
    hasChanged = true;
  }
  if (hasChanged) settle();
  return DONE;
}
