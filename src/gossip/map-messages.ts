/**
 * The request bodies with which members replicate the cluster-wide map (REQUEST_KIND.map). Integers
 * are little-endian.
 *
 *   DIGEST    0 u8 1   1 u64 the sender's digest    reply: 0 u64 the receiver's digest
 *   ENTRIES   0 u8 2   1 consecutive entries        reply: one u8 per entry (HELD)
 *
 *   entry     0 u64 version   8 u64 value   16 u8 1 if deleted   17 u8 writer length
 *            18 u16 key length   20 writer, UTF-8   then key, UTF-8
 */

import { RingletError } from "../base/errors.ts";
import { view } from "../link/frame.ts";
import { MAX_MAP_KEY_BYTES, type MapEntry } from "./map-entry.ts";

/**
 * A member's reply for one entry: it is the latest there, the member has a newer entry, or the
 * member's map is full.
 */
export const HELD = { yes: 0, newer: 1, full: 2 } as const;

export type MapMessage =
  | { readonly kind: "digest"; readonly digest: bigint }
  | { readonly kind: "entries"; readonly entries: readonly MapEntry[] };

const DIGEST = 1;
const ENTRIES = 2;
const KIND_BYTES = 1;
const DIGEST_BYTES = 8;
const HEAD_BYTES = 20;
const FLAG_DELETED = 1;

export function encodeDigest(digest: bigint): Uint8Array {
  const body = new Uint8Array(KIND_BYTES + DIGEST_BYTES);
  body[0] = DIGEST;
  body.set(encodeDigestAnswer(digest), KIND_BYTES);
  return body;
}

export function encodeDigestAnswer(digest: bigint): Uint8Array {
  const body = new Uint8Array(DIGEST_BYTES);
  view(body).setBigUint64(0, digest, true);
  return body;
}

/** Throws BAD_REQUEST if the body has the wrong length. */
export function decodeDigestAnswer(body: Uint8Array): bigint {
  if (body.length !== DIGEST_BYTES) throw bad(`the digest of a map has ${body.length} bytes`);
  return view(body).getBigUint64(0, true);
}

export function encodeEntry({ key, value, version, writer, isDeleted }: MapEntry): Uint8Array {
  const keyBytes = ENCODER.encode(key);
  const writerBytes = ENCODER.encode(writer);
  const bytes = new Uint8Array(HEAD_BYTES + writerBytes.length + keyBytes.length);
  const data = view(bytes);
  data.setBigUint64(0, version, true);
  data.setBigUint64(8, value, true);
  bytes[16] = isDeleted ? FLAG_DELETED : 0;
  bytes[17] = writerBytes.length;
  data.setUint16(18, keyBytes.length, true);
  bytes.set(writerBytes, HEAD_BYTES);
  bytes.set(keyBytes, HEAD_BYTES + writerBytes.length);
  return bytes;
}

/**
 * Encodes as many entries as fit in `maxBytes`, and at least one. `taken` lists the encoded
 * entries.
 */
export function encodeEntries(
  entries: Iterable<MapEntry>,
  maxBytes: number,
): { readonly body: Uint8Array; readonly taken: readonly MapEntry[] } {
  const parts: Uint8Array[] = [];
  const taken: MapEntry[] = [];
  let length = KIND_BYTES;
  for (const entry of entries) {
    const bytes = encodeEntry(entry);
    if (taken.length > 0 && length + bytes.length > maxBytes) break;
    parts.push(bytes);
    taken.push(entry);
    length += bytes.length;
  }
  const body = new Uint8Array(length);
  body[0] = ENTRIES;
  let at = KIND_BYTES;
  for (const part of parts) {
    body.set(part, at);
    at += part.length;
  }
  return { body, taken };
}

/**
 * Decodes a member's request. Throws BAD_REQUEST if it is malformed, and no part of it may be used
 * then.
 */
export function decodeMapMessage(body: Uint8Array): MapMessage {
  const rest = body.subarray(KIND_BYTES);
  switch (body[0]) {
    case DIGEST:
      return { kind: "digest", digest: decodeDigestAnswer(rest) };
    case ENTRIES: {
      const entries: MapEntry[] = [];
      for (let at = 0; at < rest.length;) at += decodeEntry(rest.subarray(at), entries);
      return { kind: "entries", entries };
    }
    default:
      throw bad(`a map message has the unknown kind ${body[0]}`);
  }
}

/** Decodes the entry at the start of `bytes`, appends it to `entries` and returns its length. */
function decodeEntry(bytes: Uint8Array, entries: MapEntry[]): number {
  if (bytes.length < HEAD_BYTES) throw bad("an entry of the map is truncated");
  const data = view(bytes);
  const keyAt = HEAD_BYTES + bytes[17]!;
  const keyBytes = data.getUint16(18, true);
  const end = keyAt + keyBytes;
  const version = data.getBigUint64(0, true);
  if (end > bytes.length) throw bad("an entry of the map is truncated");
  if (keyBytes > MAX_MAP_KEY_BYTES) throw bad(`a key of the map has ${keyBytes} bytes`);
  if (version === 0n) throw bad("an entry of the map has the version 0");
  const isDeleted = bytes[16] === FLAG_DELETED;
  entries.push({
    key: decodeString(bytes.subarray(keyAt, end)),
    writer: decodeString(bytes.subarray(HEAD_BYTES, keyAt)),
    value: isDeleted ? 0n : data.getBigUint64(8, true),
    version,
    isDeleted,
  });
  return end;
}

function decodeString(bytes: Uint8Array): string {
  try {
    return DECODER.decode(bytes);
  } catch {
    throw bad("a string in a map entry is not valid UTF-8");
  }
}

const bad = (reason: string) => new RingletError("BAD_REQUEST", reason);

const ENCODER = new TextEncoder();
// A byte order mark in a key is an ordinary character and must not be stripped.
const DECODER = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
