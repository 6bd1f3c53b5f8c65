// The documents that one query sees: those that were current at one moment, within a scope.

import type { Computation } from "../../store/slices/computation.ts";
import { type Documents, noTotals, STATUS, type Totals, type TrackedTotals } from "./documents.ts";
import type { Pace } from "./pace.ts";
import type { Scope } from "./view.ts";

/** The units of work for testing whether a snapshot has a document. */
export const VISIBILITY_UNITS = 3;

export class Snapshot {
  readonly version: number;
  /** All documents of the snapshot are below this number. */
  readonly end: number;
  /** No retired documents existed, so nothing leaves the index while this snapshot is open. */
  readonly retainsAll: boolean;
  readonly #documents: Documents;
  readonly #scope: Scope | undefined;
  readonly #tracked: TrackedTotals;
  readonly #change: Totals;

  constructor(documents: Documents, scope: Scope | undefined) {
    this.version = documents.version;
    this.end = documents.numbers.end;
    this.retainsAll = documents.retired === 0;
    this.#documents = documents;
    this.#scope = scope;
    this.#tracked = documents.track(scope);
    this.#change = { ...this.#tracked.change };
  }

  /** True if the snapshot has every document that is in the index at this moment. */
  get isWhole(): boolean {
    return this.#scope === undefined && this.retainsAll && this.version === this.#documents.version;
  }

  /** Returns true if a document is in the snapshot, and is indexed. */
  has(document: number): boolean {
    return this.#includes(document) && this.#documents.statuses.get(document) === STATUS.indexed;
  }

  *totals(pace: Pace): Computation<Totals> {
    if (this.#tracked.initial === undefined) {
      const counted = noTotals();
      for (let document = 1; document < this.end; document++) {
        if (this.#includes(document)) this.#documents.count(document, counted, 1);
        if (pace.isDue(VISIBILITY_UNITS)) yield;
      }
      this.#tracked.initial = combine(counted, this.#change, -1);
    }
    return combine(this.#tracked.initial, this.#change, 1);
  }

  #includes(document: number): boolean {
    if (!this.#documents.wasCurrentAt(document, this.version)) return false;
    return this.#scope === undefined || this.#scope(this.#documents.tokens.get(document));
  }
}

const combine = (a: Totals, b: Totals, sign: 1 | -1): Totals => ({
  documents: a.documents + sign * b.documents,
  length: a.length + sign * b.length,
  failures: a.failures + sign * b.failures,
});
