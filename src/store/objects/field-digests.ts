// What a hash with stamps knows of all its fields together without a look at them: kept up to date
// as they come and go.

import type { Stamp } from "../replication/stamp.ts";
import { type HashValue, LONG_VALUE_BYTES } from "./hash.ts";
import { fieldRow, stampsRow } from "./hash-digest.ts";
import { StateDigest } from "./state-digest.ts";

/** A field and what it holds; without a value it was removed. */
export type StampedRow = readonly [field: string, stamp: Stamp, value: HashValue | undefined];

/** Tells of a field. */
type Find = (field: string) => StampedRow;

/** How many fields are remembered as those that have changed last. */
const LATEST_FIELDS = 64;

export class FieldDigests {
  readonly #rows = new StateDigest();
  /** Of fields with long values: what counts for them, which is found when it is asked for. */
  readonly #long = new Map<string, StateDigest | undefined>();
  /** Those for which it has not been found. */
  readonly #pending = new Set<string>();
  readonly #latest: string[] = [];
  #nextLatest = 0;

  constructor(rows: Iterable<StampedRow>) {
    for (const row of rows) this.#add(row);
  }

  /** The fields that were added last. */
  get latest(): ReadonlySet<string> {
    return new Set(this.#latest);
  }

  add(row: StampedRow): void {
    this.#latest[this.#nextLatest] = row[0];
    this.#nextLatest = (this.#nextLatest + 1) % LATEST_FIELDS;
    this.#add(row);
  }

  #add([field, stamp, value]: StampedRow): void {
    if (!isLong(value)) {
      this.#rows.add(fieldRow(field, stamp, value));
      return;
    }
    this.#long.set(field, undefined);
    this.#pending.add(field);
  }

  /** Takes out what add() was given. */
  remove([field, stamp, value]: StampedRow): void {
    if (!isLong(value)) {
      this.#rows.remove(fieldRow(field, stamp, value));
      return;
    }
    const counted = this.#long.get(field);
    if (counted !== undefined) this.#rows.subtract(counted);
    this.#long.delete(field);
    this.#pending.delete(field);
  }

  /** digestOfState() of the hash. */
  digest(deleted: Stamp, expiryStamp: Stamp, expiry: number, find: Find): bigint {
    const all = this.#all(find);
    all.add(stampsRow(deleted, expiryStamp, expiry));
    return all.value;
  }

  /** The same of all fields but some, and of nothing else. */
  rest(without: Iterable<StampedRow>, find: Find): bigint {
    const all = this.#all(find);
    for (const row of without) all.remove(fieldRow(...row));
    return all.value;
  }

  #all(find: Find): StateDigest {
    for (const field of this.#pending) {
      const counted = new StateDigest();
      counted.add(fieldRow(...find(field)));
      this.#long.set(field, counted);
      this.#rows.plus(counted);
    }
    this.#pending.clear();
    const all = new StateDigest();
    all.plus(this.#rows);
    return all;
  }
}

/** Whether hashing a value with each write could take longer than the write. */
const isLong = (value: HashValue | undefined): boolean =>
  value !== undefined && value.length >= LONG_VALUE_BYTES;
