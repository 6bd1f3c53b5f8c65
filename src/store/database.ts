// Reads and writes the keys of one database for commands that run in the host.

import { MEMORY } from "../base/layouts/table.ts";
import { LOG_VERSION } from "../base/log-version.ts";
import { EntryReader } from "./entry-reader.ts";
import { RECORD } from "./kernel/kernel.ts";
import { flagsOf, mintStamp } from "./records.ts";
import { before, nodeOf, timeOf } from "./replication/stamp.ts";
import type { Entry, Key, Table } from "./table.ts";

export type { Entry, Key, Table } from "./table.ts";

/**
 * One of the databases of the embedded store. Entries expire when they are looked up, and every
 * write issues a stamp. An Entry passed to a method must come from a find() after the last write.
 */
export class Database extends EntryReader {
  readonly #store: Table;

  constructor(store: Table, index: number) {
    super(store, index);
    this.#store = store;
  }

  /** The number of entries, including expired entries that have not been removed yet. */
  get size(): number {
    return this.#store.kernel.hostCount(this.index) >>> 0;
  }

  /** The number of hashes with expiring fields. */
  get withFieldsSize(): number {
    return this.#store.types.withFieldsCount(this.index);
  }

  /** The number of entries with an expiry. */
  get volatileSize(): number {
    const { kernel, types } = this.#store;
    return (kernel.volatileCount(this.index) - types.fieldsOnlyCount(this.index)) >>> 0;
  }

  /**
   * The average TTL of expiring entries in milliseconds, as measured by the background work, or 0
   * if no entry expires.
   */
  get meanTimeToLive(): number {
    const expiry = this.#store.kernel.meanExpiry(this.index);
    return expiry === 0 ? 0 : Math.max(0, Math.round(expiry - this.#store.now));
  }

  /**
   * Returns the entry of a key, or 0 if there is none. The lookup counts as an access unless the
   * client has disabled that.
   */
  find(key: Key): Entry {
    return this.#look(key, this.#store.countsAccesses ? 1 : 0);
  }

  /** Returns the entry of a key without counting an access (OBJECT, TTL, TYPE). */
  peek(key: Key): Entry {
    return this.#look(key, 0);
  }

  /** Sets the idle time of a key, in seconds. Has no effect with an LFU policy. */
  setIdle(key: Key, seconds: number): void {
    const { countsFrequency, now } = this.#store;
    if (!countsFrequency) this.#setAccessBits(key, (Math.floor(now / 1000) - seconds) & 0xffffff);
  }

  /** Sets the access counter of a key, from 0 to 255. Has an effect only with an LFU policy. */
  setFrequency(key: Key, counter: number): void {
    const { countsFrequency, now } = this.#store;
    if (countsFrequency) this.#setAccessBits(key, (Math.floor(now / 60_000) << 8) | counter);
  }

  #setAccessBits(key: Key, bits: number): void {
    const entry = this.peek(key);
    if (entry === 0) return;
    const place = (entry + this.#store.records.access) >>> 2;
    this.#store.memory.words[place] = (bits << 8) | flagsOf(this.#store, entry);
  }

  /**
   * Writes a string value of `length` bytes, overwriting any type, and returns a view for the
   * caller to fill. `expiry` is in ms since the epoch, or 0 for none. For `raw` and `tag`, see
   * isRaw() and tag().
   *
   * Memory must have been freed beforehand, as it is for commands with the "denyoom" flag. Throws
   * OutOfMemory at the memory ceiling, and leaves the old value in place.
   */
  write(key: Key, length: number, expiry: number, raw = false, tag = 0): Uint8Array<ArrayBuffer> {
    const flags = (raw ? RECORD.raw : 0) | (tag === 0 ? 0 : RECORD.tagged);
    const entry = this.#write(key, length, flags, expiry, 0);
    if (tag !== 0) {
      this.#store.memory.data.setUint32(this.valuePointer(entry) + length, tag, true);
    }
    return this.value(entry);
  }

  /** Like write(), but copies the value from the address `from` of linear memory. */
  writeFrom(key: Key, from: number, length: number, expiry: number): void {
    const entry = this.#write(key, length, 0, expiry, 0);
    this.#store.memory.bytes.copyWithin(this.valuePointer(entry), from, from + length);
  }

  /** Writes `bytes` as a string value. `bytes` must not be a view of linear memory. */
  set(key: Key, bytes: Uint8Array, expiry = 0): void {
    this.write(key, bytes.length, expiry).set(bytes);
  }

  /**
   * Pads a string value with zeros to at least `length` bytes, and returns the whole value for
   * modification in place. Creates a missing key, preserves the expiry, and marks the key as
   * changed.
   */
  extend(key: Key, length: number): Uint8Array<ArrayBuffer> {
    const old = this.find(key);
    const before = old === 0 ? 0 : this.length(old);
    const grows = old === 0 || before < length;
    const entry = grows ? this.#grow(key, old, before, length) : old;
    // Growing has issued a stamp. Older log versions issue another if the record has not moved.
    const stampsAgain = entry === old && this.#store.logVersion < LOG_VERSION.waitInScripts;
    if (!grows || stampsAgain) this.changed(entry);
    this.#store.memory.bytes[entry + this.#store.records.access]! |= RECORD.raw;
    return this.value(entry);
  }

  #grow(key: Key, old: Entry, before: number, length: number): Entry {
    const expiry = old === 0 ? 0 : this.expiry(old);
    const from = old === 0 ? 0 : this.valuePointer(old);
    const slack = old === 0 ? 0 : Math.min(length, MEMORY.maxSlackBytes);
    const entry = this.#write(key, length, RECORD.raw, expiry, slack);
    const to = this.valuePointer(entry);
    const bytes = this.#store.memory.bytes;
    // The old bytes stay readable until the next call, even if the entry was reallocated.
    if (before !== 0 && from !== to) bytes.copyWithin(to, from, from + before);
    bytes.fill(0, to + before, to + length);
    return entry;
  }

  /**
   * Announces that the bytes from `start` to `end` of a string will be overwritten through value()
   * or extend(), so that a script can be undone. `entry` may be 0.
   */
  willOverwrite(entry: Entry, start: number, end: number): void {
    this.#store.kernel.undoSaveBytes(entry, start, end);
  }

  /** Records a change made through value(), and issues a stamp. */
  changed(entry: Entry): void {
    this.#store.kernel.hostChanged(entry);
  }

  /** Removes a key, and returns true if it existed. */
  remove(key: Key): boolean {
    return this.#store.kernel.hostRemove(this.index, key.pointer, key.length) !== 0;
  }

  /**
   * Moves the value and expiry of `from` to the key `to`, replacing any value there. A collection
   * is not copied. `to` must be a different key or be in a different database. Returns true if
   * `from` existed. Throws OutOfMemory at the memory ceiling, without changing anything.
   */
  rename(from: Key, to: Key, target: Database = this): boolean {
    const outcome = this.#store.kernel.hostRename(
      this.index,
      from.pointer,
      from.length,
      target.index,
      to.pointer,
      to.length,
    );
    if (outcome < 0) throw this.#store.outOfMemory();
    return outcome !== 0;
  }

  /**
   * Sets the expiry of a key in ms since the epoch, or 0 for none. A time in the past removes the
   * key. Returns true if the key existed. Throws OutOfMemory at the memory ceiling, without
   * changing anything.
   */
  setExpiry(key: Key, expiry: number): boolean {
    const store = this.#store;
    if (expiry !== 0 && expiry <= store.expiredUpTo) return this.remove(key);
    const set = store.kernel.hostSetExpiry(this.index, key.pointer, key.length, expiry);
    if (set < 0) throw store.outOfMemory();
    return set !== 0;
  }

  /**
   * Performs one step of a scan in hash order. Returns the live entries of the next few home slots
   * (often none, rarely more than 40) and the next cursor. A scan starts and ends with cursor 0. A
   * key that exists throughout the scan is returned exactly once, regardless of writes between
   * steps.
   */
  walk(cursor: number): { entries: Entry[]; next: number } {
    const step = this.walkAll(cursor);
    const { hidden } = this.#store;
    if (hidden) step.entries = step.entries.filter((entry) => !hidden.has(this.keyView(entry)));
    return step;
  }

  /** Like walk(), but includes hidden keys. */
  walkAll(cursor: number): { entries: Entry[]; next: number } {
    const { kernel, memory, walkArea } = this.#store;
    const next = kernel.hostWalk(this.index, cursor, walkArea) >>> 0;
    const start = walkArea >>> 2;
    const entries = new Array<Entry>(kernel.walkedCount());
    const { words } = memory;
    for (let index = 0; index < entries.length; index++) entries[index] = words[start + index]!;
    return { entries, next };
  }

  /** Returns a uniformly random entry, or 0 if the database is empty. */
  random(): Entry {
    const { kernel, hidden } = this.#store;
    for (let tries = RANDOM_TRIES; tries > 0; tries--) {
      const entry = kernel.hostRandom(this.index, RANDOM_TRIES) >>> 0;
      if (entry === 0 || !hidden?.has(this.keyView(entry))) return entry;
    }
    // Nearly all keys are hidden.
    for (let step = this.walk(0); ; step = this.walk(step.next)) {
      if (step.entries.length !== 0 || step.next === 0) return step.entries[0] ?? 0;
    }
  }

  /**
   * Removes every entry. A replicated store also discards earlier writes that arrive later from
   * other replicas.
   */
  flush(): void {
    const { kernel, replicated } = this.#store;
    kernel.hostFlush(this.index);
    this.#store.indexCatalog?.clear(this.index);
    if (!replicated) return;
    // Later writes of the same transaction have the same stamp, and must stay above the floor.
    const floor = before(mintStamp(this.#store));
    kernel.setFloor(this.index, timeOf(floor), nodeOf(floor));
  }

  #look(key: Key, touch: 0 | 1): Entry {
    const store = this.#store;
    const entry = store.kernel.hostFind(this.index, key.pointer, key.length, touch) >>> 0;
    if (store.countsHits) this.#countLookup(key, entry);
    return entry;
  }

  /** Counts a hit or a miss. A key argument counts once, however often its command looks it up. */
  #countLookup({ argument }: Key, entry: Entry): void {
    const store = this.#store;
    if (argument !== undefined) {
      if (argument <= store.countedArgument) return;
      store.countedArgument = argument;
    }
    if (entry === 0) store.hostMisses++;
    else store.hostHits++;
    if (entry !== 0 && store.hasRingKernel) store.kernel.noteRead(entry);
  }

  #write(key: Key, length: number, flags: number, expiry: number, slack: number): Entry {
    const { kernel } = this.#store;
    const entry =
      kernel.hostWrite(this.index, key.pointer, key.length, length, flags, expiry, slack) >>> 0;
    if (entry === 0) throw this.#store.outOfMemory();
    return entry;
  }
}

/** The number of empty slots that random() tries before it takes the next entry instead. */
const RANDOM_TRIES = 1000;
