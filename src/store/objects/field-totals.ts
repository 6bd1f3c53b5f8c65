import { FieldDigests, type StampedRow } from "./field-digests.ts";
import { FieldSum } from "./field-sum.ts";

/**
 * Up to so many fields, looking at them all takes no longer than keeping count of what they hold.
 */
const FEW_FIELDS = 64;

/** The sum of the fields of a hash, and from FEW_FIELDS on their digests, too. */
export class FieldTotals extends FieldSum {
  #count = 0;
  #digests: FieldDigests | undefined;

  /** Undefined while there are few fields. */
  get digests(): FieldDigests | undefined {
    return this.#digests;
  }

  /** Counts a field that has a stamp. `all`: tells of all these, once there are more than a few. */
  include(row: StampedRow, all: () => Iterable<StampedRow>): void {
    this.add(row[0], row[1]);
    this.#count++;
    if (this.#digests !== undefined) this.#digests.add(row);
    else if (this.#count > FEW_FIELDS) this.#digests = new FieldDigests(all());
  }

  exclude(row: StampedRow): void {
    this.remove(row[0], row[1]);
    this.#count--;
    this.#digests?.remove(row);
  }

  /** Begins anew with these. */
  includeAll(all: () => Iterable<StampedRow>): void {
    this.clear();
    this.#digests = undefined;
    this.#count = 0;
    for (const [field, stamp] of all()) {
      this.add(field, stamp);
      this.#count++;
    }
    if (this.#count > FEW_FIELDS) this.#digests = new FieldDigests(all());
  }
}
