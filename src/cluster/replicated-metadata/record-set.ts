/**
 * Named records that every member of a ring holds, such as function libraries and index
 * definitions. For each name, the last write wins. A deleted record leaves a tombstone. A flush
 * raises a floor, which removes all older records. Members that have merged the same records hold
 * the same state.
 *
 * The encoding is the same on links and on disk:
 *
 *   u64 floor, then for each record: text name, u64 stamp, bytes value (empty in a tombstone)
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import { hash64 } from "../../gossip/hash64.ts";

export interface NamedRecord {
  readonly name: string;
  /** The time of the change in ms since the epoch, raised above all stamps that its writer knew. */
  readonly stamp: number;
  /** Empty if the record was deleted. */
  readonly value: Uint8Array;
  /** A hash of the other fields. It breaks ties between equal stamps. */
  readonly hash: bigint;
}

/** Follows the records one by one, for an owner that has too many to read them all again. */
export interface RecordFollower {
  /** Returns false for a record that must not be merged. */
  admits(record: NamedRecord): boolean;
  /** Called after a record has been merged. `isNewName` is false if it has replaced another. */
  follow(record: NamedRecord, isNewName: boolean): void;
}

/** Members compare a large set in buckets, and exchange only the buckets that differ. */
export const BUCKETS = 1024;

interface Bucket {
  readonly records: Map<string, NamedRecord>;
  hashSum: bigint;
}

const DELETED = new Uint8Array(0);

export class RecordSet {
  follower: RecordFollower | undefined;
  readonly #buckets = new Map<number, Bucket>();
  #size = 0;
  /** Records with a lower stamp have been flushed. */
  #floor = 0;
  #newest = 0;
  #hashSum = 0n;

  /** Equal on members with the same state. */
  get digest(): bigint {
    return BigInt.asUintN(64, BigInt(this.#floor) + this.#hashSum);
  }

  /** The number of records, including tombstones. */
  get size(): number {
    return this.#size;
  }

  /** All records, including tombstones, in no particular order. */
  get all(): NamedRecord[] {
    return [...this.#buckets.keys()].flatMap((bucket) => this.recordsIn(bucket));
  }

  /** The records that exist, newest first. The order is the same on every member. */
  get live(): NamedRecord[] {
    return liveOf(this.all);
  }

  get(name: string): NamedRecord | undefined {
    return this.#buckets.get(bucketOf(name))?.records.get(name);
  }

  recordsIn(bucket: number): NamedRecord[] {
    return [...(this.#buckets.get(bucket)?.records.values() ?? [])];
  }

  digestOf(bucket: number): bigint {
    return BigInt.asUintN(64, this.#buckets.get(bucket)?.hashSum ?? 0n);
  }

  /** Returns a stamp for a local change, which is newer than every change seen so far. */
  nextStamp(now: number): number {
    this.#newest = Math.max(this.#newest + 1, Math.floor(now));
    return this.#newest;
  }

  /** Merges one record and returns it. Without `value`, the record is a tombstone. */
  put(name: string, stamp: number, value: Uint8Array = DELETED): NamedRecord {
    const hash = hash64(fromLatin1(`${name} ${stamp} ${hash64(value)}`));
    const record = { name, stamp, value, hash };
    const held = this.get(name);
    this.#newest = Math.max(this.#newest, stamp);
    const isNewer = stamp >= this.#floor && (held === undefined || wins(record, held));
    if (isNewer && this.follower?.admits(record) !== false) {
      this.#account(name, hash - (held?.hash ?? 0n)).records.set(name, record);
      if (held === undefined) this.#size++;
      this.follower?.follow(record, held === undefined);
    }
    return record;
  }

  /** Removes a record of this set without a tombstone. Nothing must admit it again. */
  forget({ name, hash }: NamedRecord): void {
    this.#account(name, -hash).records.delete(name);
    this.#size--;
  }

  /** Removes all records that are older than a stamp, including those that arrive later. */
  flush(stamp: number): void {
    if (stamp <= this.#floor) return;
    this.#floor = stamp;
    this.#newest = Math.max(this.#newest, stamp);
    for (const record of this.all) if (record.stamp < stamp) this.forget(record);
  }

  /** Encodes the floor and some records, by default all of them. */
  encode(records: Iterable<NamedRecord> = this.all): Uint8Array {
    const writer = new FieldWriter().integer(this.#floor);
    for (const { name, stamp, value } of records) writer.text(name).integer(stamp).bytes(value);
    return writer.done();
  }

  /** Merges the result of encode(). Returns true if anything changed. Throws MALFORMED_REQUEST. */
  merge(encoded: Uint8Array): boolean {
    const reader = new FieldReader(encoded);
    const floor = reader.integer();
    const records: [name: string, stamp: number, value: Uint8Array][] = [];
    while (!reader.isAtEnd) {
      records.push([reader.text(), reader.integer(), Uint8Array.from(reader.bytes())]);
    }
    const before = this.digest;
    this.flush(floor);
    for (const record of records) this.put(...record);
    return this.digest !== before;
  }

  /** Adds to the hash sums, and returns the bucket of a name. */
  #account(name: string, hash: bigint): Bucket {
    const number = bucketOf(name);
    const bucket = this.#buckets.get(number) ?? { records: new Map(), hashSum: 0n };
    this.#buckets.set(number, bucket);
    bucket.hashSum += hash;
    this.#hashSum += hash;
    return bucket;
  }
}

/** Returns the records that are not tombstones, newest first. */
export const liveOf = (records: readonly NamedRecord[]): NamedRecord[] =>
  records.filter(({ value }) => value.length > 0).sort((one, other) => (wins(one, other) ? -1 : 1));

/** Returns the upper bits of a name's FNV-1a hash. */
function bucketOf(name: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193);
  return Math.floor((hash >>> 0) / (2 ** 32 / BUCKETS));
}

/** Compares by stamp. With equal stamps, a tombstone wins, and then the higher hash. */
function wins(one: NamedRecord, other: NamedRecord): boolean {
  if (one.stamp !== other.stamp) return one.stamp > other.stamp;
  const isDeleted = one.value.length === 0;
  return isDeleted === (other.value.length === 0) ? one.hash > other.hash : isDeleted;
}
