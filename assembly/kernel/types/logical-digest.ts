// The logical digests of strings, hashes, sets, sorted sets and lists. The host digests the other
// types, and HyperLogLogs. See src/digest/README.md.

import { DIGEST_AT, DIGEST_WORK } from "../../generated/digests";
import {
  expiryOf,
  nameAt,
  nameLength,
  openElement,
  valueAt,
  valueLength,
} from "../collections/element";
import { HASH, hasValues, LIST, SORTED_SET } from "../collections/kinds";
import { readScore } from "../collections/order";
import {
  addBytes,
  addString,
  beginElement,
  endElement,
  scoreDetail,
  takeSum,
} from "../records/element-hash";
import { keyHash } from "../records/key-hash";
import {
  FLAG_OBJECT,
  recordExpiry,
  recordFlags,
  recordNode,
  recordStamp,
  recordValue,
  recordValueLength,
} from "../records/record";
import { entryFind } from "../table/entries";
import { lookUpTogether } from "../table/look-up-together";
import { noteHit } from "../table/lookups";
import { tableHome } from "../table/table";
import { kind, openRecord, size } from "./collection";
import { walkFrom, walkOn } from "./walk";

/** "$26\r\n", and the nulls "$-1\r\n" and "_\r\n". */
const ITEM_HEAD: u64 = 0x0a_0d_36_32_24;
const RESP2_NULL: u64 = 0x0a_0d_31_2d_24;
const RESP3_NULL: u64 = 0x0a_0d_5f;
const HEAD_BYTES: u32 = 5;
const CRLF: u16 = 0x0a0d;
/** Later expiry times are stored in another form (records/far-expiry.ts). */
const NEAR_MS: u64 = 1 << 45;
/** The number of keys that are prefetched together, and their hashes and slots. */
const GROUP_KEYS: u32 = 32;
const hashes: u32 = <u32>memory.data(GROUP_KEYS << 2, 4);
const slots: u32 = <u32>memory.data(GROUP_KEYS << 2, 4);

let workLeft: i64 = 0;
let reached: u32 = 0;
let fieldExpiry: u64 = 0;

/** Returns the next rank after digestElements(), or the end of the output after digestKeys(). */
export function digestReached(): u32 {
  return reached;
}

/** Returns the earliest expiry of the fields that digestElements() has visited, or 0. */
export function digestFieldExpiry(): f64 {
  return <f64>fieldExpiry;
}

/** Returns the sum for the open collection's elements from `rank` on, until `work` is used up. */
export function digestElements(rank: u32, work: u32): u64 {
  workLeft = work;
  return sumOfElements(rank);
}

function sumOfElements(rank: u32): u64 {
  const end = size();
  fieldExpiry = 0;
  if (rank < end) walkFrom(rank);
  for (; rank < end && workLeft > 0; rank++) {
    const element = walkOn();
    openElement(element, hasValues(kind));
    let detail: u64 = 0;
    if (kind == LIST) detail = rank;
    else if (kind == SORTED_SET) detail = scoreDetail(readScore(valueAt, valueLength));
    else if (kind == HASH) {
      detail = expiryOf(element);
      if (detail != 0 && (fieldExpiry == 0 || detail < fieldExpiry)) fieldExpiry = detail;
    }
    beginElement(kind, detail);
    addBytes(nameAt, nameLength);
    if (kind == HASH) addBytes(valueAt, valueLength);
    endElement();
    workLeft -= DIGEST_WORK.element + nameLength + (hasValues(kind) ? valueLength : 0);
  }
  reached = rank;
  return takeSum();
}

/**
 * Stores the digest of a string record, or of the open collection if `record` is a collection, at
 * `to`. Returns false if only the host can digest the value.
 */
export function storeDigest(record: u32, to: u32): bool {
  workLeft = i64.MAX_VALUE;
  return storeWithinWork(record, to);
}

function storeWithinWork(record: u32, to: u32): bool {
  if (recordFlags(record) & FLAG_OBJECT) {
    if (kind > LIST || <i64>size() * DIGEST_WORK.element > workLeft) return false;
    store<u64>(to, sumOfElements(0));
    return reached == size() && fieldExpiry == 0;
  }
  const length = recordValueLength(record);
  if (<i64>length > workLeft || !addString(recordValue(record), length)) return false;
  workLeft -= length;
  store<u64>(to, takeSum());
  return true;
}

/**
 * Writes the items of MDIGEST for the arguments from `index` up to `end` at `to`. Returns the index
 * of the first key that the host must digest, or for which `work` does not suffice, or else `end`.
 */
export function digestKeys(
  database: u32,
  argv: u32,
  index: u32,
  end: u32,
  to: u32,
  work: u32,
  protocol: u32,
): u32 {
  workLeft = work;
  for (const first = index; index < end; index++) {
    const inGroup = (index - first) % GROUP_KEYS;
    if (inGroup == 0) prefetch(database, argv + (index << 3), min(GROUP_KEYS, end - index));
    const key = load<u32>(argv + (index << 3));
    const length = load<u32>(argv + (index << 3), 4);
    const hash = load<u32>(hashes + (inGroup << 2));
    const record = entryFind(database, hash, key, length);
    const item = to + HEAD_BYTES;
    if (record == 0) {
      store<u64>(to, protocol == 3 ? RESP3_NULL : RESP2_NULL);
      to += protocol == 3 ? 3 : HEAD_BYTES;
    } else {
      if (recordFlags(record) & FLAG_OBJECT) openRecord(record, database, hash, key, length);
      store<u64>(to, ITEM_HEAD);
      if (recordExpiry(record) >= NEAR_MS || !storeWithinWork(record, item + DIGEST_AT.digest))
        break;
      store<u64>(item, recordExpiry(record), DIGEST_AT.expiry);
      store<u64>(item, recordStamp(record), DIGEST_AT.stamp);
      store<u16>(item, recordNode(record), DIGEST_AT.node);
      store<u16>(item, CRLF, DIGEST_AT.fieldExpiry);
      to = item + DIGEST_AT.fieldExpiry + 2;
    }
    noteHit(record);
  }
  reached = to;
  return index;
}

/** Stores the hashes of the first `count` arguments, and loads their records into the cache. */
function prefetch(database: u32, argv: u32, count: u32): void {
  for (let index: u32 = 0; index < count; index++) {
    const hash = keyHash(load<u32>(argv + (index << 3)), load<u32>(argv + (index << 3), 4));
    store<u32>(hashes + (index << 2), hash);
    store<u32>(slots + (index << 2), tableHome(database, hash));
  }
  lookUpTogether(hashes, slots, count);
}

/** Returns the work that digestKeys() or digestElements() has not used. */
export function digestWorkLeft(): u32 {
  return <u32>max<i64>(workLeft, 0);
}
