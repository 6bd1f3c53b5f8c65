// Collects the logical digests of the keys that readKeys() reads, and seals the digests of the keys
// that are written. See src/backup/rdb/digest-fields.ts.

import { DIGEST_TAG } from "../generated/digests";
import { READ_KEY_AT } from "../generated/rdb";
import { putNumber } from "../kernel/number";
import {
  addBytes,
  addNumber,
  beginElement,
  endElement,
  takeSum,
} from "../kernel/records/element-hash";
import {
  copyBytes,
  input,
  key,
  MAX_NAMES_BYTES,
  MAX_READ_KEYS,
  names,
  readKeyList,
} from "./regions";

const BULK: u8 = 36;
const CRLF: u16 = 0x0a0d;

/** True if the reader computes digests. */
export let digests = false;
let database: u32 = 0;
/** The number of entries in `readKeyList`, and the length of `names`. */
export let readKeyCount: u32 = 0;
export let namesLength: u32 = 0;
/** The sum of the seals of the keys that were passed to listNamed(). */
export let sealSum: u64 = 0;

/** Makes the reader compute digests, for keys of a database. */
export function useDigests(ofDatabase: u32): void {
  digests = true;
  database = ofDatabase;
}

export function clearDigests(): void {
  readKeyCount = 0;
  namesLength = 0;
  sealSum = 0;
}

@inline
export function hasSpaceForDigest(): bool {
  return readKeyCount < MAX_READ_KEYS && namesLength < MAX_NAMES_BYTES;
}

export function sealOf(ofDatabase: u32, name: u32, length: u32, expiry: u64, digest: u64): u64 {
  beginElement(DIGEST_TAG.seal, ofDatabase);
  addBytes(name, length);
  addNumber(expiry);
  addNumber(digest);
  endElement();
  return takeSum();
}

/** Lists the current key, whose elements have been hashed, with its seal. */
export function listSealed(keyLength: u32, expiry: u64): void {
  const digest = takeSum();
  store<u64>(
    listKey(digest, expiry),
    sealOf(database, key, keyLength, expiry, digest),
    READ_KEY_AT.seal,
  );
}

/** Lists the current key unless it has expired, with its name in `names` as an argument of a request. */
export function listNamed(keyLength: u32, expiry: u64, isExpired: bool): void {
  const digest = takeSum();
  sealSum += sealOf(database, key, keyLength, expiry, digest);
  if (isExpired) return;
  listKey(digest, expiry);
  store<u8>(names + namesLength, BULK);
  const to = putNumber(names + namesLength + 1, keyLength) + 2;
  store<u16>(to - 2, CRLF);
  copyBytes(to, key, keyLength);
  store<u16>(to + keyLength, CRLF);
  namesLength = to + keyLength + 2 - names;
}

@inline
function listKey(digest: u64, expiry: u64): u32 {
  const entry = readKeyList + readKeyCount++ * READ_KEY_AT.next;
  store<u64>(entry, digest, READ_KEY_AT.digest);
  store<u64>(entry, expiry, READ_KEY_AT.expiry);
  return entry;
}

/**
 * Stores the seal of a key at the start of `readKeyList`. The name is in `key`, and `input` has an
 * item of MEXPORT, whose digest is at the offset `digestAt`.
 */
export function sealExported(ofDatabase: u32, keyLength: u32, digestAt: u32): void {
  store<u64>(
    readKeyList,
    sealOf(ofDatabase, key, keyLength, load<u64>(input), load<u64>(input + digestAt)),
  );
}
