/** The digests and sizes by which a feed and its receiver compare their keys. */
import type { Database, Entry } from "../database.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { DIGEST_BYTES } from "./sync-protocol.ts";

/** Returns the memory that an entry counts with against a receiver's limit. */
export const sizeOf = (database: Database, entry: Entry): number =>
  database.recordBytes(entry) + database.objectBytes(entry);

/** Returns the digest of a key and its contents. It is the same on every node and after a restart. */
export const digestOf = (store: EmbeddedStore, entry: Entry): bigint =>
  BigInt.asUintN(64, store.types.recordDigest(entry));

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
