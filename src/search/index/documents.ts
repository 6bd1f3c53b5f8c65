// The documents of an index, with multi-version concurrency control. Each version of a key's value
// is a document with its own number. A replaced or deleted document is *retired*: snapshots that
// were opened earlier still see it, and its number is freed after they have been closed.

import { NameMap } from "../../store/slices/name-map.ts";
import type { ByteString } from "../definition.ts";
import { HASHED_BYTES } from "./fields/dictionary.ts";
import { Column, RowNumbers, ValueColumn } from "./storage/columns.ts";
import { SortedRows } from "./storage/sorted-rows.ts";
import type { Scope } from "./view.ts";

/** The memory for a document in V8 without its key: the columns, a string header and a Map slot. */
const DOCUMENT_BYTES = 128;
/** The number of recently used scopes whose totals are kept up to date. */
const TRACKED_SCOPES = 16;

/** Only indexed documents can match. The others are recorded to be counted or to expire. */
export const STATUS = { indexed: 0, failed: 1, filtered: 2 } as const;

export interface Totals {
  documents: number;
  length: number;
  failures: number;
}

export const noTotals = (): Totals => ({ documents: 0, length: 0, failures: 0 });

/** The totals of a scope are the sum of both parts. */
export interface TrackedTotals {
  /** The totals when tracking began. The first snapshot that needs them counts them. */
  initial: Totals | undefined;
  readonly change: Totals;
}

export class Documents {
  readonly numbers = new RowNumbers();
  readonly keys = new ValueColumn<ByteString>();
  readonly tokens = new Column(Float64Array);
  readonly statuses = new Column(Uint32Array);
  /** The weighted number of words. It is an integer, so that sums do not depend on their order. */
  readonly lengths = new Column(Uint32Array);
  /** The value of the SCORE_FIELD, or else the default score. */
  readonly scores = new Column(Float64Array);
  /** A digest of the indexed values. */
  readonly digests = new Column(Float64Array);
  /** The totals of all current documents. */
  readonly totals = noTotals();
  /** Increases whenever a document is created, published or retired. */
  version = 0;
  /** The number of documents that are retired but not freed. */
  retired = 0;
  bytes = 0;
  readonly #byKey = new NameMap<number>(0, HASHED_BYTES);
  readonly #publishedAt = new Column(Float64Array);
  readonly #retiredAt = new Column(Float64Array);
  readonly #expiries = new Column(Float64Array);
  readonly #byExpiry = new SortedRows((document) => this.#expiries.get(document));
  readonly #scopes = new Map<Scope, TrackedTotals>();
  /** The retired documents form a queue. */
  readonly #nextRetired = new Column(Uint32Array);
  #firstRetired = 0;
  #lastRetired = 0;

  /** Returns the current document of a key. */
  find(key: ByteString): number | undefined {
    return this.#byKey.get(key);
  }

  /** Creates a document that no snapshot sees yet. */
  create(key: ByteString, token: number, status: number): number {
    const document = this.numbers.allocate();
    this.version++;
    this.keys.set(document, key);
    this.tokens.set(document, token);
    this.statuses.set(document, status);
    this.bytes += DOCUMENT_BYTES + key.length;
    return document;
  }

  /** Makes a document the current one of its key, and retires the previous one. */
  publish(document: number, expiresAt: number): void {
    const key = this.keys.get(document)!;
    this.remove(key);
    this.#byKey.set(key, document);
    this.#publishedAt.set(document, ++this.version);
    this.setExpiry(document, expiresAt);
    this.#updateTotals(document, 1);
  }

  /** Retires the current document of a key, if there is one. */
  remove(key: ByteString): void {
    const document = this.find(key);
    if (document === undefined) return;
    this.#byKey.delete(key);
    this.setExpiry(document, 0);
    this.#updateTotals(document, -1);
    this.retire(document);
  }

  /** Queues a document that is not current, to be freed. */
  retire(document: number): void {
    this.#retiredAt.set(document, ++this.version);
    if (this.retired++ === 0) this.#firstRetired = document;
    else this.#nextRetired.set(this.#lastRetired, document);
    this.#lastRetired = document;
  }

  /** Returns the oldest retired document, if it was retired at or before a version. */
  oldestRetired(version: number): number | undefined {
    const document = this.#firstRetired;
    return this.retired > 0 && this.#retiredAt.get(document) <= version ? document : undefined;
  }

  freeOldestRetired(): void {
    const document = this.#firstRetired;
    this.#firstRetired = this.#nextRetired.get(document);
    this.retired--;
    this.bytes -= DOCUMENT_BYTES + this.keys.get(document)!.length;
    this.keys.set(document, undefined);
    for (const column of [this.#publishedAt, this.#retiredAt, this.#nextRetired, this.digests]) {
      column.set(document, 0);
    }
    this.numbers.free(document);
  }

  /** Returns the current and the retired documents of some keys. */
  versionsOf(keys: ReadonlySet<ByteString>): number[] {
    const found = [...keys].flatMap((key) => this.find(key) ?? []);
    for (let old = this.#firstRetired; old !== 0; old = this.#nextRetired.get(old)) {
      if (keys.has(this.keys.get(old)!)) found.push(old);
    }
    return found;
  }

  wasCurrentAt(document: number, version: number): boolean {
    const publishedAt = this.#publishedAt.get(document);
    if (publishedAt === 0 || publishedAt > version) return false;
    const retiredAt = this.#retiredAt.get(document);
    return retiredAt === 0 || retiredAt > version;
  }

  setExpiry(document: number, expiresAt: number): void {
    if (this.#expiries.get(document) !== 0) this.#byExpiry.remove(document);
    this.#expiries.set(document, expiresAt);
    if (expiresAt !== 0) this.#byExpiry.add(document);
  }

  expiredKeys(now: number, limit: number): ByteString[] {
    const keys: ByteString[] = [];
    for (const batch of this.#byExpiry.from(0)) {
      for (const document of batch) {
        if (keys.length >= limit || this.#expiries.get(document) > now) return keys;
        keys.push(this.keys.get(document)!);
      }
    }
    return keys;
  }

  /** Returns the totals of a scope, and keeps them up to date from now on. */
  track(scope: Scope | undefined): TrackedTotals {
    if (scope === undefined) return { initial: noTotals(), change: this.totals };
    const scopes = this.#scopes;
    const tracked = scopes.get(scope) ?? { initial: undefined, change: noTotals() };
    scopes.delete(scope);
    scopes.set(scope, tracked);
    if (scopes.size > TRACKED_SCOPES) scopes.delete(scopes.keys().next().value!);
    return tracked;
  }

  /** Adds a document to totals (1), or subtracts it (-1). */
  count(document: number, totals: Totals, sign: 1 | -1): void {
    const status = this.statuses.get(document);
    if (status === STATUS.failed) totals.failures += sign;
    if (status !== STATUS.indexed) return;
    totals.documents += sign;
    totals.length += sign * this.lengths.get(document);
  }

  #updateTotals(document: number, sign: 1 | -1): void {
    this.count(document, this.totals, sign);
    for (const [scope, { change }] of this.#scopes) {
      if (scope(this.tokens.get(document))) this.count(document, change, sign);
    }
  }
}
