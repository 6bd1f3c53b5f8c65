/** The digests and sizes by which a feed and its receiver compare their keys. */
import { ELEMENT_BYTES, LIST_RUN_AT } from "../../base/layouts/collections.ts";
import type { Database, Entry } from "../database.ts";
import { withoutCeiling } from "../disk/ceiling.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { HEAD_BYTES, imageOf } from "./key-image.ts";
import { DIGEST_BYTES } from "./sync-protocol.ts";

/** Returns the memory that an entry counts with against a receiver's limit. */
export const sizeOf = (database: Database, entry: Entry): number =>
  database.recordBytes(entry) + database.objectBytes(entry);

/** Returns the digest of a key and its contents. It is the same on every node and after a restart. */
export const digestOf = (store: EmbeddedStore, entry: Entry): bigint =>
  BigInt.asUintN(64, store.types.recordDigest(entry));

/**
 * Returns the digest for a receiver that takes patches. A patch of a large list addresses elements
 * by their numbers, which can differ between equal lists, so the digest includes the numbers.
 */
export function patchableDigestOf(store: EmbeddedStore, database: Database, entry: Entry): bigint {
  const digest = digestOf(store, entry);
  return database.isLargeList(entry) ? digest ^ numberingOf(store, database, entry) : digest;
}

const MULTIPLIER = 0x9e3779b97f4a7c15n;

/** Returns a hash of the element numbers of a large list. Throws OutOfMemory. */
export function numberingOf(store: EmbeddedStore, database: Database, entry: Entry): bigint {
  const image = withoutCeiling(store.kernel, () => imageOf(store, database, entry));
  const data = new DataView(image.buffer);
  let hash = 1n;
  const add = (value: bigint) => {
    hash = BigInt.asUintN(64, (hash ^ value) * MULTIPLIER);
    hash ^= hash >> 32n;
  };
  let next = 0n;
  for (let at = HEAD_BYTES + ELEMENT_BYTES.head; at < image.length;) {
    const from = data.getBigUint64(at + LIST_RUN_AT.from, true);
    const count = data.getUint32(at + LIST_RUN_AT.count, true);
    // Only gaps count, because the division into runs depends on the history of the list.
    if (from !== next) {
      add(next);
      add(from);
    }
    next = from + BigInt(count);
    at += ELEMENT_BYTES.run;
    for (let left = count; left !== 0; left--) at += 4 + data.getUint32(at, true);
  }
  return hash;
}

export function encodeDigests(digests: readonly bigint[]): Uint8Array {
  const data = new DataView(new ArrayBuffer(digests.length * DIGEST_BYTES));
  for (const [at, digest] of digests.entries()) data.setBigUint64(at * DIGEST_BYTES, digest, true);
  return new Uint8Array(data.buffer);
}

export function decodeDigests(bytes: Uint8Array): bigint[] {
  const data = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const length = Math.floor(bytes.length / DIGEST_BYTES);
  return Array.from({ length }, (_, at) => data.getBigUint64(at * DIGEST_BYTES, true));
}
