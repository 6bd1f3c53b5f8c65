// Copies a table while clients change it. The copy scans all keys once, and copies a key again
// whenever the change feed reports it. When no key is outstanding between two commands, the newest
// copy of each key is the state of the table at that moment.
//
// The scan serializes ordinary values in batches. Other large values, and large values that change,
// are postponed until the scan has finished, so that a busy queue is not copied after every push.
// Those that keep changing are held at the last moment, and serialized afterwards.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { FILTER } from "../../base/layouts/filters.ts";
import { digestNow } from "../../digest/stored-digest.ts";
import { FRAME, frameHead, frameKey } from "../../link/frame.ts";
import { incompleteFilter } from "../../rdb/bloom/dump.ts";
import { FULL_REPLY_BYTES, isLong, writeValue } from "../../rdb/dump-value.ts";
import { LostValue } from "../../rdb/frozen-elements.ts";
import { type FreezeOptions, FrozenValue } from "../../rdb/frozen-value.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { RdbOutput } from "../../rdb/rdb-output.ts";
import type { ValueBatch } from "../../rdb/value-batch.ts";
import { TYPE } from "../../rdb/value-types.ts";
import { headerIn } from "../../store/bloom/filter-reader.ts";
import type { FeedListener } from "../../store/changes/feed.ts";
import type { Database, Entry } from "../../store/database.ts";
import { Elements } from "../../store/elements.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { ExportTarget } from "../rdb/for-server.ts";
import type { PartSpool } from "./part-spool.ts";
import type { Spool, SpooledKey } from "./spool.ts";

/** Values above this size are postponed. Their names then take little memory beside them. */
const LARGE_BYTES = 2048;
/** The maximum number of scan steps, of about ten keys each, in one step of the copy. */
const WALKS_PER_STEP = 64;
/** A step also ends when the host has serialized this many keys, which takes longer. */
const HOST_KEYS_PER_STEP = 64;
/** Postponed values must be copied faster than they change, so that few remain at the end. */
const COPIES_PER_CHANGE = 3;
const DELETED = { body: new Uint8Array(0), version: 0, expiry: 0 };

export interface Spools {
  /** Has each key at most once. */
  readonly scanned: Spool;
  /** The last record of a key here overrides all others. */
  readonly changed: Spool;
  /** Has the large values that records of `changed` refer to. */
  readonly parts: PartSpool;
}

interface HeldValue extends Pick<SpooledKey, "database" | "flushes" | "key"> {
  readonly value: FrozenValue;
}

/** Keys have one character per byte. */
interface CopiedDatabase {
  readonly database: Database;
  readonly changed: Set<string>;
  readonly postponed: Set<string>;
  flushes: number;
}

export class TableCopy implements FeedListener {
  readonly later: FeedListener["later"];
  /** The number of keys at the point in time that could not expire. A complete copy has no fewer. */
  lastingKeys = 0;
  /** The number of records that the copy has passed to `scanned` and `changed`. */
  records = 0;
  readonly #store: EmbeddedStore;
  readonly #spools: Spools;
  readonly #batch: ValueBatch;
  readonly #freezing: FreezeOptions;
  readonly #databases = new Map<number, CopiedDatabase>();
  readonly #output = new RdbOutput();
  readonly #held: HeldValue[] = [];
  #hasMissed = false;
  /** The number of postponed values to copy before clients may run again. */
  #owed = 0;

  constructor(
    store: EmbeddedStore,
    databases: readonly number[],
    spools: Spools,
    batch: ValueBatch,
    target: ExportTarget | undefined,
    later: FeedListener["later"],
  ) {
    this.#store = store;
    this.#spools = spools;
    this.#batch = batch;
    this.#freezing = { batch, hasDigest: true, isForRedis: target === "redis" };
    this.later = later;
    for (const index of databases) {
      const database = store.databases[index]!;
      this.#databases.set(index, {
        database,
        changed: new Set(),
        postponed: new Set(),
        flushes: 0,
      });
    }
  }

  /** Makes the copy. Clients may run between two steps, if catchUp() is called after them. */
  *steps(): Generator<void, void, void> {
    const { changes } = this.#store;
    if (!changes.add(this)) throw noMemory();
    try {
      for (const copied of this.#databases.values()) yield* this.#scan(copied);
      for (let before = Number.POSITIVE_INFINITY; this.#postponedCount() < before / 2;) {
        before = this.#postponedCount();
        this.#owed = 0;
        for (const _ of this.#copyPostponed()) {
          yield* this.#serializeHeld();
          if (this.#owed === 0) yield;
          else this.#owed--;
        }
      }
      // This is the point in time: no client runs until all remaining values are copied or held.
      changes.remove(this);
      this.#countLastingKeys();
      Array.from(this.#copyPostponed());
      yield* this.#serializeHeld();
    } catch (error) {
      throw error instanceof LostValue ? noMemory() : error;
    } finally {
      changes.remove(this);
      for (const { value } of this.#held.splice(0)) value.release();
    }
  }

  /** Copies or postpones all keys that have changed. */
  catchUp(): void {
    this.#store.changes.report();
    if (this.#hasMissed) throw noMemory();
    const before = this.#postponedCount();
    for (const copied of this.#databases.values()) {
      for (const name of copied.changed) {
        // A held value is spooled later, and would override a copy that is made now.
        const isHeld = this.#held.length > 0 && latin1(this.#held[0]!.key) === name;
        if (isHeld) copied.postponed.add(name);
        else this.#copy(copied, fromLatin1(name), this.#spools.changed, LARGE_BYTES);
      }
      copied.changed.clear();
    }
    this.#owed += COPIES_PER_CHANGE * (this.#postponedCount() - before);
  }

  /** Returns true if the database of a record was flushed between its copy and the point in time. */
  isFlushed({ database, flushes }: SpooledKey): boolean {
    return flushes !== this.#databases.get(database)!.flushes;
  }

  changed(frames: Uint8Array): void {
    for (let at = 0; at < frames.length;) {
      const { type, database, length } = frameHead(frames, at);
      const copied = this.#databases.get(database);
      if (type === FRAME.write) {
        copied?.changed.add(latin1(frameKey(frames.subarray(at, at + length))));
      } else if (type === FRAME.floor && copied !== undefined) copied.flushes++;
      at += length;
    }
  }

  missed(): void {
    this.#hasMissed = true;
  }

  *#scan(copied: CopiedDatabase): Generator<void, void, void> {
    for (let cursor = this.#scanStep(copied, 0); cursor !== 0;) {
      yield;
      cursor = this.#scanStep(copied, cursor);
    }
  }

  /** Copies or postpones the keys after a cursor. Returns the next cursor, or 0 at the end. */
  #scanStep(copied: CopiedDatabase, from: number): number {
    const { database, flushes } = copied;
    const { scanned } = this.#spools;
    const batch = this.#batch;
    // Opening a collection can remove expired fields, which invalidates the other entries.
    const others: Uint8Array[] = [];
    let cursor = from;
    batch.open(this.#store);
    try {
      for (let walks = 0; walks < WALKS_PER_STEP; walks++) {
        const { entries, next } = database.walk(cursor);
        cursor = next;
        for (const entry of entries) {
          if (batch.add(database, entry) < 0) others.push(database.key(entry));
        }
        if (next === 0 || batch.isFull || others.length >= HOST_KEYS_PER_STEP) break;
      }
      const run = batch.takeKeys(database.index);
      if (run.bytes.length > 0) {
        scanned.addRun(database.index, flushes, run);
        this.records++;
      }
    } finally {
      batch.close();
    }
    for (const key of others) this.#copy(copied, key, scanned, LARGE_BYTES);
    return cursor;
  }

  #countLastingKeys(): void {
    // The sizes include hidden keys.
    if (this.#store.hidden) return;
    for (const { database } of this.#databases.values()) {
      this.lastingKeys += database.size - database.volatileSize - database.withFieldsSize;
    }
  }

  #postponedCount(): number {
    return [...this.#databases.values()].reduce((sum, { postponed }) => sum + postponed.size, 0);
  }

  /** Copies or holds one postponed value in each step. Keys that are added meanwhile remain. */
  *#copyPostponed(): Generator<void, void, void> {
    for (const copied of this.#databases.values()) {
      for (const name of [...copied.postponed]) {
        copied.postponed.delete(name);
        this.#copy(copied, fromLatin1(name), this.#spools.changed, Number.POSITIVE_INFINITY);
        yield;
      }
    }
  }

  /** Copies or holds the value of a key, or postpones it if it has more than `maxBytes`. */
  #copy(copied: CopiedDatabase, key: Uint8Array, spool: Spool, maxBytes: number): void {
    const store = this.#store;
    const { database, flushes } = copied;
    const placed = store.place(key);
    const open = new Elements(store, database.index, placed);
    const entry = database.peek(placed);
    if (entry === 0) {
      this.#add(spool, { database: database.index, flushes, key, ...DELETED });
      return;
    }
    // An empty filter takes little memory, but can be large when it is serialized.
    const isLongFilter = open.kind === FILTER.kind && isLong(open);
    const bytes = database.length(entry) + database.objectBytes(entry);
    if (bytes > maxBytes || (isLongFilter && maxBytes === LARGE_BYTES)) {
      copied.postponed.add(latin1(key));
      return;
    }
    if (isLongFilter && headerIn(open) === undefined) {
      throw new RdbError("RDB_REFUSED", incompleteFilter(key));
    }
    const isLarge = maxBytes > LARGE_BYTES && (bytes > FULL_REPLY_BYTES || isLong(open));
    const value = isLarge ? FrozenValue.of(store, database, key, this.#freezing) : undefined;
    if (value === undefined) this.#spool(copied, key, entry, spool);
    else this.#held.push({ database: database.index, flushes, key, value });
  }

  #spool({ database, flushes }: CopiedDatabase, key: Uint8Array, entry: Entry, spool: Spool): void {
    const store = this.#store;
    const expiry = database.expiry(entry);
    const output = this.#output.clear();
    const call = { store, database, key: () => store.place(key) };
    const { countsAccesses } = store;
    // Opening a stream would otherwise count as an access.
    store.countsAccesses = false;
    try {
      const version = writeValue(call, 0, entry, output, TYPE.stream2);
      const { digest } = digestNow(store, database.index, key)!;
      const value = { body: output.done(), version, digest };
      this.#add(spool, { database: database.index, flushes, key, expiry, ...value });
    } finally {
      store.countsAccesses = countsAccesses;
    }
  }

  #add(spool: Spool, record: SpooledKey): void {
    spool.add(record);
    this.records++;
  }

  *#serializeHeld(): Generator<void, void, void> {
    const { changed, parts } = this.#spools;
    while (this.#held.length > 0) {
      const { value, ...record } = this.#held.at(-1)!;
      const start = parts.size;
      for (let bytes = value.next(); bytes !== undefined; bytes = value.next()) {
        parts.add(bytes);
        yield;
      }
      this.#held.pop();
      const { expiry, version, digest, isMisread } = value;
      this.#add(changed, {
        ...record,
        expiry,
        ...parts.describe({ start, version, digest, isMisread }),
      });
    }
  }
}

const noMemory = () =>
  new RdbError(
    "RDB_REFUSED",
    "the node had too little free memory to follow the writes during the save. Save again, or raise --maxmemory or --memory-ceiling",
  );
