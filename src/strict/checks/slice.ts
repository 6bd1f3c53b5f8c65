/** Divides the data of strict databases into slices, and computes the digest of a slice. */

import type { FieldReader, FieldWriter } from "../../base/fields.ts";
import { fnv1a } from "../../base/fnv1a.ts";
import type { Scripts } from "../../scripts/scripts.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";

/**
 * A range of positions, both ends included. A position is the number of a database, followed by the
 * 64 bits that assembly/kernel/types/content-digest.ts describes.
 */
export interface Slice {
  readonly first: bigint;
  readonly last: bigint;
  /**
   * Values with a lower stamp are skipped. Their key hashes, expiry times and stamps are still
   * hashed.
   */
  readonly since: bigint;
}

const LAST_IN_DATABASE = 2n ** 64n - 1n;

export const lastPositionOf = ({ databases }: EmbeddedStore): bigint =>
  (BigInt(databases.length) << 64n) - 1n;

export const databaseOf = (position: bigint): number => Number(position >> 64n);

/** Returns the slice that starts at `first` and takes about as long as hashing `work` bytes. */
export function planSlice(store: EmbeddedStore, first: bigint, since: bigint, work: number): Slice {
  const kernel = store.types;
  for (let from = first, left = work; ; left = kernel.contentWorkLeft()) {
    const reached = kernel.contentPlan(databaseOf(from), from, since, left, store.walkArea);
    const last = (from & ~LAST_IN_DATABASE) | (reached & LAST_IN_DATABASE);
    if (last >= lastPositionOf(store) || kernel.contentWorkLeft() === 0)
      return { first, last, since };
    from = last + 1n;
  }
}

/** Returns a 64-bit digest that is equal on all members with the same data in the slice. */
export function digestOf(store: EmbeddedStore, { first, last, since }: Slice): bigint {
  // The first slice of a full scan covers the function libraries and index definitions, too.
  let digest = first === 0n && since === 0n ? digestOfDefinitions(store) : 0n;
  for (let database = databaseOf(first); database <= databaseOf(last); database++) {
    const from = database === databaseOf(first) ? first : 0n;
    const to = database === databaseOf(last) ? last : LAST_IN_DATABASE;
    const part = store.types.contentDigest(database, from, to, since, store.walkArea);
    digest = BigInt.asUintN(64, digest * 31n + part);
  }
  return digest;
}

function digestOfDefinitions({ scripts, indexCatalog }: EmbeddedStore): bigint {
  const libraries = (scripts as Scripts | undefined)?.libraries.codes ?? [];
  let sum = 0;
  for (const code of [...libraries, ...(indexCatalog?.snapshot() ?? [])]) {
    sum += fnv1a(code) >>> 0;
  }
  return BigInt(sum);
}

export function writeSlice(writer: FieldWriter, { first, last, since }: Slice): FieldWriter {
  for (const position of [first, last]) {
    writer.u8(databaseOf(position)).u64(position & LAST_IN_DATABASE);
  }
  return writer.u64(since);
}

export function readSlice(reader: FieldReader): Slice {
  const position = () => (BigInt(reader.u8()) << 64n) | reader.u64();
  return { first: position(), last: position(), since: reader.u64() };
}
