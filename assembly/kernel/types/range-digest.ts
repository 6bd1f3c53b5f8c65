// The digest of the keys in a range of hashes. The digests of all ranges add up to that of the
// table, whatever its secret, its stamps and its encodings. See src/digest/table-digest.ts.

import { now, setNow } from "../clock";
import {
  expiryOf,
  nameAt,
  nameLength,
  openElement,
  valueAt,
  valueLength,
} from "../collections/element";
import { HASH, hasValues, LIST, SORTED_SET, STREAM } from "../collections/kinds";
import { readScore } from "../collections/order";
import { hasExpiringFields } from "../collections/shape";
import { hashBytes, mix } from "../records/hash-bytes";
import {
  FLAG_OBJECT,
  FLAG_TOMBSTONE,
  recordExpiry,
  recordFlags,
  recordKey,
  recordKeyLength,
  recordValue,
  recordValueLength,
} from "../records/record";
import { NOTED_HASHES, tableWalk, touchRecords, walkCount } from "../table/table-walk";
import { kind, openRoot, size } from "./collection";
import { ID_BYTES, isEntryName } from "./stream-elements";
import { walkFrom, walkOn } from "./walk";

/** A collection with more elements is covered only by their number, so that no key takes long. */
const MAX_ELEMENTS: u32 = 16_384;
/** A longer string is covered by this many bytes and its length. */
const MAX_BYTES: u32 = 1 << 20;
/** Work is counted in bytes. A key, an element, and a field that is only counted take this many. */
const KEY_WORK: u32 = 192;
const ELEMENT_WORK: u32 = 64;
const FIELD_WORK: u32 = 16;
/** The type byte in the name of a consumer (stream-elements.ts). */
const CONSUMER: u8 = 2;

let work: u64 = 0;

/** Returns the work that the last rangeDigest() has taken. */
export function rangeWork(): f64 {
  return <f64>work;
}

/**
 * Returns the digest of the keys with hashes from `first` to `last`, without the keys and fields that
 * have expired at `time`. `area` is a free page.
 */
export function rangeDigest(database: u32, first: u32, last: u32, time: f64, area: u32): u64 {
  const before = now;
  setNow(time);
  work = 0;
  let sum: u64 = 0;
  let cursor = first;
  do {
    cursor = tableWalk(database, cursor, area);
    touchRecords(area, walkCount, 4);
    work += KEY_WORK;
    for (let at = area; at < area + (walkCount << 2); at += 4) {
      const hash = load<u32>(at, NOTED_HASHES);
      if (hash >= first && hash <= last) sum += keyDigest(load<u32>(at), database);
    }
  } while (cursor != 0 && cursor <= last);
  setNow(<f64>before);
  return sum;
}

function keyDigest(record: u32, database: u32): u64 {
  const expiry = recordExpiry(record);
  if (recordFlags(record) & FLAG_TOMBSTONE || (expiry != 0 && expiry <= now)) return 0;
  const seed = hashBytes(recordKey(record), recordKeyLength(record), mix(expiry + 1) + database);
  const length = recordValueLength(record);
  work += KEY_WORK + recordKeyLength(record) + min(length, MAX_BYTES);
  if (!(recordFlags(record) & FLAG_OBJECT)) {
    return hashBytes(recordValue(record), min(length, MAX_BYTES), seed + length);
  }
  const elements = liveElements(record);
  return elements > MAX_ELEMENTS ? mix(seed + elements) : elementsDigest(mix(seed ^ kind));
}

/** Returns the sum of the hashes of the open collection's elements. */
function elementsDigest(seed: u64): u64 {
  let sum: u64 = 0;
  walkFrom(0);
  for (let rank: u32 = 0; rank < size(); rank++) {
    const element = walkOn();
    const expiry = kind == HASH ? expiryOf(element) : 0;
    if (expiry - 1 < now) continue;
    openElement(element, hasValues(kind));
    work += ELEMENT_WORK + nameLength;
    const name = hashBytes(nameAt, nameLength, mix(seed ^ (kind == LIST ? <u64>rank : expiry)));
    if (kind == SORTED_SET) sum += mix(name ^ reinterpret<u64>(readScore(valueAt, valueLength)));
    else if (!hasValues(kind) || isConsumer()) sum += name;
    else {
      work += valueLength;
      sum += hashBytes(valueAt, valueLength, name);
    }
  }
  return sum;
}

/** A read that finds no entries changes the times of its consumer, and the change feed omits that. */
function isConsumer(): bool {
  if (kind != STREAM || nameLength <= ID_BYTES) return false;
  return !isEntryName(nameAt) && load<u8>(nameAt, ID_BYTES) == CONSUMER;
}

/** Opens the collection of a record, and counts the elements that have not expired. */
function liveElements(record: u32): u32 {
  openRoot(recordValue(record), recordValueLength(record));
  let count = size();
  if (!hasExpiringFields(record)) return count;
  work += <u64>count * FIELD_WORK;
  walkFrom(0);
  for (let left = count; left > 0; left--) {
    if (expiryOf(walkOn()) - 1 < now) count--;
  }
  return count;
}
