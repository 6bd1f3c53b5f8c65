import { EntryReader } from "./entry-reader.ts";
import { RECORD } from "./kernel/kernel.ts";
import { flagsOf, mintStamp } from "./records.ts";
import { before, nodeOf, timeOf } from "./replication/stamp.ts";
import type { Entry, Key, Table } from "./table.ts";

export type { Entry, Key, Table } from "./table.ts";

/**
 * One of the 16 databases of the embedded store, for the commands that the host runs. Entries
 * expire when they are looked up. Every write mints a stamp. A method that takes an Entry needs one
 * from a find() after the last write.
 */
export class Database extends EntryReader {
  readonly #store: Table;

  constructor(store: Table, index: number) {
    super(store, index);
    this.#store = store;
  }

  /** Entries, those included that have expired and were not found yet. */
  get size(): number {
    return this.#store.kernel.hostCount(this.index) >>> 0;
  }

  /** Hashes with fields that expire. */
  get withFieldsSize(): number {
    return this.#store.types.withFieldsCount(this.index);
  }

  /** Entries that expire. */
  get volatileSize(): number {
    return this.#store.kernel.volatileCount(this.index) >>> 0;
  }

  /**
   * How long the entries that expire have left in the mean, in ms, as the background work found; 0
   * where none does.
   */
  get meanTimeToLive(): number {
    const expiry = this.#store.kernel.meanExpiry(this.index);
    return expiry === 0 ? 0 : Math.max(0, Math.round(expiry - this.#store.now));
  }

  /**
   * The entry of a key, and it counts as an access, unless the client does not want that. 0: there
   * is none.
   */
  find(key: Key): Entry {
    return this.#look(key, this.#store.countsAccesses ? 1 : 0);
  }

  /** The entry of a key, without counting as an access (OBJECT, TTL, TYPE). */
  peek(key: Key): Entry {
    return this.#look(key, 0);
  }

  /** Has a key count as last accessed so many seconds ago. */
  setIdle(key: Key, seconds: number): void {
    const entry = this.peek(key);
    if (entry === 0) return;
    const accessed = (Math.floor(this.#store.now / 1000) - seconds) & 0xffffff;
    const place = (entry + this.#store.records.access) >>> 2;
    this.#store.memory.words[place] = (accessed << 8) | flagsOf(this.#store, entry);
  }

  /**
   * Writes a string value of `length` bytes and returns them to be filled; overwrites any type.
   * `expiry`: ms since the epoch, 0 for none. `raw`: as isRaw() tells; `tag`: see tag(). Room must
   * have been made (commands with the flag "denyoom" have it). Throws OutOfMemory at the ceiling,
   * with the old value in place.
   */
  write(key: Key, length: number, expiry: number, raw = false, tag = 0): Uint8Array<ArrayBuffer> {
    const flags = (raw ? RECORD.raw : 0) | (tag === 0 ? 0 : RECORD.tagged);
    const entry = this.#write(key, length, flags, expiry, 0);
    if (tag !== 0) {
      this.#store.memory.data.setUint32(this.valuePointer(entry) + length, tag, true);
    }
    return this.value(entry);
  }

  /** Writes `bytes` (not a view of linear memory) as a string value. */
  set(key: Key, bytes: Uint8Array, expiry = 0): void {
    this.write(key, bytes.length, expiry).set(bytes);
  }

  /**
   * Makes a string value at least `length` bytes long, zeros behind its old end, keeps its expiry,
   * and returns all of it to be changed in place. Creates it where it is missing. It counts as
   * changed.
   */
  extend(key: Key, length: number): Uint8Array<ArrayBuffer> {
    const old = this.find(key);
    const before = old === 0 ? 0 : this.length(old);
    const entry = old !== 0 && before >= length ? old : this.#grow(key, old, before, length);
    if (entry === old) this.changed(entry);
    this.#store.memory.bytes[entry + this.#store.records.access]! |= RECORD.raw;
    return this.value(entry);
  }

  #grow(key: Key, old: Entry, before: number, length: number): Entry {
    const expiry = old === 0 ? 0 : this.expiry(old);
    const from = old === 0 ? 0 : this.valuePointer(old);
    const slack = old === 0 ? 0 : Math.min(length, MAX_SLACK_BYTES);
    const entry = this.#write(key, length, RECORD.raw, expiry, slack);
    const to = this.valuePointer(entry);
    const bytes = this.#store.memory.bytes;
    // The old bytes stay readable until the next call, even where the entry was written anew.
    if (before !== 0 && from !== to) bytes.copyWithin(to, from, from + before);
    bytes.fill(0, to + before, to + length);
    return entry;
  }

  /** Notes a change that was made in value(): mints a stamp. */
  changed(entry: Entry): void {
    this.#store.kernel.hostChanged(entry);
  }

  /** Removes a key; whether it was there. */
  remove(key: Key): boolean {
    return this.#store.kernel.hostRemove(this.index, key.pointer, key.length) !== 0;
  }

  /**
   * Moves the entry of `from` to the key `to`, which must be another key or of another database:
   * value and expiry go with it, a host object is not copied, and what was there is gone. Whether
   * `from` was there. Throws OutOfMemory at the ceiling, with nothing changed.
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
   * Sets when a key expires, in ms since the epoch, 0 for never; whether it was there. A time that
   * has passed removes it. Throws OutOfMemory at the ceiling, with nothing changed.
   */
  setExpiry(key: Key, expiry: number): boolean {
    const store = this.#store;
    if (expiry !== 0 && expiry <= store.expiredUpTo) return this.remove(key);
    const set = store.kernel.hostSetExpiry(this.index, key.pointer, key.length, expiry);
    if (set < 0) throw store.outOfMemory();
    return set !== 0;
  }

  /**
   * One step of a walk in the order of hashes: the live entries of the next few home slots (often
   * none, rarely more than 40), and the cursor to go on from, 0 at the end. The first cursor is 0.
   * Each key that is there all the time is seen exactly once, whatever is written in between.
   */
  walk(cursor: number): { entries: Uint32Array; next: number } {
    const { kernel, memory, walkArea } = this.#store;
    const next = kernel.hostWalk(this.index, cursor, walkArea) >>> 0;
    const start = walkArea >>> 2;
    return { entries: memory.words.slice(start, start + kernel.walkedCount()), next };
  }

  /** An entry at random, each with the same chance; 0 when the database is empty. */
  random(): Entry {
    return this.#store.kernel.hostRandom(this.index, RANDOM_TRIES) >>> 0;
  }

  /**
   * Removes every entry. Of a replicated store: also what was written before and comes from other
   * replicas later.
   */
  flush(): void {
    const { kernel, replicated } = this.#store;
    kernel.hostFlush(this.index);
    if (!replicated) return;
    // Later writes of the same transaction have the same stamp, and must stay above the floor.
    const floor = before(mintStamp(this.#store));
    kernel.setFloor(this.index, timeOf(floor), nodeOf(floor));
  }

  #look(key: Key, touch: 0 | 1): Entry {
    const store = this.#store;
    const entry = store.kernel.hostFind(this.index, key.pointer, key.length, touch) >>> 0;

    if (store.countsHits) {
      if (entry === 0) store.hostMisses++;
      else store.hostHits++;
    }
    return entry;
  }

  #write(key: Key, length: number, flags: number, expiry: number, slack: number): Entry {
    const { kernel } = this.#store;
    const entry =
      kernel.hostWrite(this.index, key.pointer, key.length, length, flags, expiry, slack) >>> 0;
    if (entry === 0) throw this.#store.outOfMemory();
    return entry;
  }
}

/** Empty slots that random() meets before it takes the next entry instead. */
const RANDOM_TRIES = 1000;
/** Bytes that extend() keeps free behind a value that grows. */
const MAX_SLACK_BYTES = 1024 * 1024;
