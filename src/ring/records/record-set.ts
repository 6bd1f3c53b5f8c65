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
import { hash64 } from "../../members/hash64.ts";

export interface NamedRecord {
  readonly name: string;
  /** The time of the change in ms since the epoch, raised above all stamps that its writer knew. */
  readonly stamp: number;
  /** Empty if the record was deleted. */
  readonly value: Uint8Array;
  /** A hash of the other fields. It breaks ties between equal stamps. */
  readonly hash: bigint;
}

const DELETED = new Uint8Array(0);

export class RecordSet {
  readonly #records = new Map<string, NamedRecord>();
  /** Records with a lower stamp have been flushed. */
  #floor = 0;
  #newest = 0;
  #hashSum = 0n;

  /** Equal on members with the same state. */
  get digest(): bigint {
    return BigInt.asUintN(64, BigInt(this.#floor) + this.#hashSum);
  }

  /** The records that exist, newest first. The order is the same on every member. */
  get live(): NamedRecord[] {
    const live = [...this.#records.values()].filter(({ value }) => value.length > 0);
    return live.sort((one, other) => (wins(one, other) ? -1 : 1));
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
    const held = this.#records.get(name);
    this.#newest = Math.max(this.#newest, stamp);
    if (stamp >= this.#floor && (held === undefined || wins(record, held))) {
      this.#records.set(name, record);
      this.#hashSum += hash - (held?.hash ?? 0n);
    }
    return record;
  }

  /** Removes all records that are older than a stamp, including those that arrive later. */
  flush(stamp: number): void {
    if (stamp <= this.#floor) return;
    this.#floor = stamp;
    this.#newest = Math.max(this.#newest, stamp);
    for (const [name, record] of this.#records) {
      if (record.stamp >= stamp) continue;
      this.#records.delete(name);
      this.#hashSum -= record.hash;
    }
  }

  /** Encodes the floor and some records, by default all of them. */
  encode(records: Iterable<NamedRecord> = this.#records.values()): Uint8Array {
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
}

/** Compares by stamp. With equal stamps, a tombstone wins, and then the higher hash. */
function wins(one: NamedRecord, other: NamedRecord): boolean {
  if (one.stamp !== other.stamp) return one.stamp > other.stamp;
  const isDeleted = one.value.length === 0;
  return isDeleted === (other.value.length === 0) ? one.hash > other.hash : isDeleted;
}
