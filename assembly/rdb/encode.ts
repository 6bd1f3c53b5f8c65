// Encodes values from `input` to `output`: as keys of an RDB file, or as the items of MDUMP. The
// host limits the input, so that no region overflows. See src/rdb/value-batch.ts.

import { COPIED_AT } from "../generated/collections";
import { ENCODED_AT, GATHERED_AT, GATHERED_FORM, PAYLOAD_BYTES, RDB_PART } from "../generated/rdb";
import { addToChecksum } from "./checksum";
import { sealOf } from "./digests";
import { copyBytes, firstScratch, input, key, output } from "./regions";
import { putLength, putPlain, putString } from "./sink";

/** Has an entry (ENCODED_AT) for each value of the last encodeKeys() or encodeDumps(). */
export const encodedIndex: u32 = firstScratch;

/** The address of the next gathered value or element. */
let from: u32 = 0;

/** Encodes `count` gathered values as keys of a database. Returns the length of the output. */
export function encodeKeys(count: u32, database: u32): u32 {
  from = input;
  let to = output;
  for (let entry = encodedIndex; count != 0; count--, entry += ENCODED_AT.next) {
    const keyLength = load<u32>(from, GATHERED_AT.keyLength);
    const expiry = <u64>load<f64>(from, GATHERED_AT.expiry);
    const digest = load<u64>(from, GATHERED_AT.digest);
    store<u64>(
      entry,
      sealOf(database, from + GATHERED_AT.key, keyLength, expiry, digest),
      ENCODED_AT.seal,
    );
    to = putKeyHead(to, expiry, load<u8>(from, GATHERED_AT.type));
    to = putPlain(to, from + GATHERED_AT.key, keyLength);
    store<u32>(entry, to - keyLength - output, ENCODED_AT.keyStart);
    store<u32>(entry, to - output, ENCODED_AT.keyEnd);
    to = putValue(to);
    store<u32>(entry, to - output, ENCODED_AT.end);
  }
  return to - output;
}

/** Like encodeKeys(), but each value becomes an item of MDUMP, or else of MEXPORT. */
export function encodeDumps(count: u32, version: u32, hasDigests: bool): u32 {
  from = input;
  let to = output;
  for (let entry = encodedIndex; count != 0; count--, entry += ENCODED_AT.next) {
    store<u64>(to, <u64>load<f64>(from, GATHERED_AT.expiry));
    const digest = load<u64>(from, GATHERED_AT.digest);
    const payload = to + sizeof<u64>();
    store<u8>(payload, load<u8>(from, GATHERED_AT.type));
    to = putValue(payload + 1);
    store<u16>(to, <u16>version);
    to += PAYLOAD_BYTES.footer;
    store<u64>(to - PAYLOAD_BYTES.checksum, checksumOf(payload, to));
    store<u64>(to, digest);
    if (hasDigests) to += sizeof<u64>();
    store<u32>(entry, to - output, ENCODED_AT.end);
  }
  return to - output;
}

/** Encodes `count` elements that the kernel has copied. Returns the length of the output. */
export function encodeElements(count: u32, form: u32): u32 {
  from = input;
  return putElements(output, count, form) - output;
}

/**
 * Appends a key of a file to the first `outputLength` bytes of the output, and returns the new
 * length. The name is in `key`, and `input` has a value in the form of encodeDumps(). Returns 0 if
 * the payload's checksum is wrong.
 */
export function appendDumped(outputLength: u32, keyLength: u32, length: u32): u32 {
  const payload = input + sizeof<u64>();
  const end = input + length;
  if (load<u64>(end - PAYLOAD_BYTES.checksum) != checksumOf(payload, end)) return 0;
  const head = putKeyHead(output + outputLength, load<u64>(input), load<u8>(payload));
  const to = putPlain(head, key, keyLength);
  const valueLength = end - PAYLOAD_BYTES.footer - (payload + 1);
  copyBytes(to, payload + 1, valueLength);
  return to + valueLength - output;
}

@inline
function checksumOf(payload: u32, end: u32): u64 {
  return addToChecksum(0, payload, end - PAYLOAD_BYTES.checksum - payload);
}

/** Writes what precedes the name of a key in a file. */
@inline
function putKeyHead(to: u32, expiry: u64, type: u8): u32 {
  if (expiry != 0) {
    store<u8>(to, <u8>RDB_PART.expiryMs);
    store<u64>(to, expiry, 1);
    to += 1 + sizeof<u64>();
  }
  store<u8>(to, type);
  return to + 1;
}

/** Writes the next gathered value, without its type. */
function putValue(to: u32): u32 {
  const size = load<u32>(from, GATHERED_AT.size);
  const form: u32 = load<u8>(from, GATHERED_AT.form);
  const start = from + GATHERED_AT.key + load<u32>(from, GATHERED_AT.keyLength);
  if (form == GATHERED_FORM.string) {
    from = aligned(start + size);
    return putString(to, start, size);
  }
  from = aligned(start);
  return putElements(putLength(to, size), size, form);
}

function putElements(to: u32, count: u32, form: u32): u32 {
  for (; count != 0; count--) {
    const name = from + COPIED_AT.name;
    const value = name + load<u32>(from);
    const valueLength = load<u32>(from, COPIED_AT.valueLength);
    from = aligned(value + valueLength);
    to = putString(to, name, value - name);
    if (form == GATHERED_FORM.namesAndValues) to = putString(to, value, valueLength);
    else if (form == GATHERED_FORM.namesAndScores) {
      store<u64>(to, load<u64>(value));
      to += sizeof<u64>();
    }
  }
  return to;
}

@inline
function aligned(address: u32): u32 {
  return (address + 3) & ~3;
}
