/** Reads the key, value and metadata of an entry from its record. */

import { latin1 } from "../base/latin1.ts";
import { RECORD_AT, RECORD_STATE } from "../base/layouts/records.ts";
import { ACCESSES } from "../base/layouts/table.ts";
import type { Glob } from "./glob.ts";
import { RECORD } from "./kernel/kernel.ts";
import { COLLECTION, KIND, listEncoding } from "./kernel/kernel-types.ts";
import { flagsOf, isTagged, stampTime } from "./records.ts";
import type { LongReply } from "./slices/steps.ts";
import type { Entry, Table } from "./table.ts";
import { typeOfKind } from "./types/registry.ts";
import { kindIn, type ValueType } from "./types/value-type.ts";

export class EntryReader {
  readonly index: number;
  readonly store: Table;

  constructor(store: Table, index: number) {
    this.store = store;
    this.index = index;
  }

  /** Returns true if the entry is a collection rather than a string. */
  isObject(entry: Entry): boolean {
    return (this.#flags(entry) & RECORD.object) !== 0;
  }

  /** Returns true if replicas merge the entry part by part (assembly/kernel/records/state.ts). */
  isMerged(entry: Entry): boolean {
    const { hasRingKernel, memory } = this.store;
    return (
      hasRingKernel && (memory.words[(entry + RECORD_AT.size) >>> 2]! & RECORD_STATE.merged) !== 0
    );
  }

  /** Returns the Redis name of the entry's type. */
  type(entry: Entry): string {
    return this.valueType(entry).name;
  }

  /** Returns the entry's type from the registry. */
  valueType(entry: Entry): ValueType {
    const first = this.store.memory.bytes[this.valuePointer(entry)]!;
    return typeOfKind(this.isObject(entry) ? kindIn(first) : KIND.string)!;
  }

  /** Returns the Redis name of a collection's encoding. */
  encoding(entry: Entry): string {
    const { listListpackSize, memory, types } = this.store;
    const { kind, encoding, items } = this.valueType(entry);
    if (items === undefined) return encoding;
    if (kind !== KIND.list) {
      const first = memory.bytes[this.valuePointer(entry)]!;
      const flags = (first >>> COLLECTION.flagsShift) & COLLECTION.flagsMask;
      if (flags === COLLECTION.numbers) return "intset";
      return flags === COLLECTION.spread ? encoding : "listpack";
    }
    types.collectionOpen(this.index, this.#key(entry), this.#keyLength(entry));
    const bytes = this.length(entry) + types.collectionBytes(entry);
    return listEncoding(types.collectionSize() >>> 0, bytes, listListpackSize);
  }

  /** Returns the bytes that an entry's value occupies outside its record. */
  objectBytes(entry: Entry): number {
    if (!this.isObject(entry)) return 0;
    return this.store.types.collectionBytes(entry);
  }

  /** Returns the length of a string value in bytes. */
  length(entry: Entry): number {
    return this.store.records.valueLength(this.store.memory.words, entry);
  }

  /** Returns the address of a string value. */
  valuePointer(entry: Entry): number {
    return this.#key(entry) + this.#keyLength(entry);
  }

  /**
   * Returns a view of a string value, valid until the next write. Call changed() after modifying
   * it.
   */
  value(entry: Entry): Uint8Array<ArrayBuffer> {
    const start = this.valuePointer(entry);
    return this.store.memory.bytes.subarray(start, start + this.length(entry));
  }

  /** Returns a copy of the entry's key. */
  key(entry: Entry): Uint8Array<ArrayBuffer> {
    const start = this.#key(entry);
    return this.store.memory.bytes.slice(start, start + this.#keyLength(entry));
  }

  /** Returns a read-only view of the entry's key, valid until the next write. */
  keyView(entry: Entry): Uint8Array<ArrayBuffer> {
    const start = this.#key(entry);
    return this.store.memory.bytes.subarray(start, start + this.#keyLength(entry));
  }

  /** Writes the entry's key as a bulk string. */
  replyKey(entry: Entry, reply: Pick<LongReply, "bulkFrom">): void {
    const { memory, records } = this.store;
    const { bytes, words } = memory;
    const start = records.key(words, entry);
    reply.bulkFrom(bytes, start, start + records.keyLength(words, entry));
  }

  /** Returns true if the entry's key matches a case-sensitive pattern. */
  keyMatches(entry: Entry, pattern: Glob): boolean {
    const start = this.#key(entry);
    return pattern.matches(this.store.memory.bytes, start, start + this.#keyLength(entry));
  }

  /** Returns the entry's key as a string with one character per byte. */
  keyText(entry: Entry): string {
    return latin1(this.store.memory.bytes, this.#key(entry), this.#keyLength(entry));
  }

  /** Returns the entry's expiry in ms since the epoch, or 0 if it has none. */
  expiry(entry: Entry): number {
    const words = this.store.memory.words;
    const place = this.store.records.expiry(words, entry) >>> 2;
    return place === 0 ? 0 : words[place + 1]! * 0x10000 + (words[place]! >>> 16);
  }

  /**
   * Returns the stamp of the entry's last write. Equal stamps imply equal values, except for hash
   * fields that have expired since.
   */
  stamp(entry: Entry): bigint {
    return stampTime(this.store, entry);
  }

  /** Returns true if the entry is a list whose elements have numbers (assembly/kernel/types/lists.ts). */
  isLargeList(entry: Entry): boolean {
    if (!this.isObject(entry)) return false;
    const first = this.store.memory.bytes[this.valuePointer(entry)]!;
    return (first & (COLLECTION.kindMask | COLLECTION.large)) === (KIND.list | COLLECTION.large);
  }

  /** Returns true if the entry is a hash with expiring fields. */
  hasExpiringFields(entry: Entry): boolean {
    const { memory } = this.store;
    if (!this.isObject(entry)) return false;
    const value = this.valuePointer(entry);
    const what = memory.bytes[value]! & (COLLECTION.kindMask | COLLECTION.large);
    if (what !== (KIND.hash | COLLECTION.large)) return false;
    return memory.data.getUint32(value + COLLECTION.scores, true) !== 0;
  }

  /**
   * Returns a version that changes whenever the value changes: the stamp and, for a hash with
   * expiring fields, the number of remaining fields.
   */
  version(entry: Entry): bigint | string {
    const stamp = this.stamp(entry);
    if (!this.hasExpiringFields(entry)) return stamp;
    const size = this.valuePointer(entry) + COLLECTION.size;
    return `${stamp}:${this.store.memory.data.getUint32(size, true)}`;
  }

  /** Returns the seconds since the last access. With an LFU policy, only minutes are recorded. */
  idleSeconds(entry: Entry): number {
    const { countsFrequency, accessTime } = this.store;
    const access = this.#accessBits(entry);
    const ahead = ACCESSES.aheadSeconds;
    const seconds = Math.floor(accessTime / 1000) + ahead;
    const idle = countsFrequency
      ? 60 * ((Math.floor(seconds / 60) - (access >>> 8)) & 0xffff)
      : (seconds - access) & 0xffffff;
    return Math.max(0, idle - ahead);
  }

  /** Returns the access counter of an LFU policy (assembly/kernel/records/frequency.ts). */
  frequency(entry: Entry): number {
    return Math.max(0, (this.#accessBits(entry) & 0xff) - this.idleSeconds(entry) / 60);
  }

  #accessBits(entry: Entry): number {
    const { memory, records } = this.store;
    return memory.words[(entry + records.access) >>> 2]! >>> 8;
  }

  /** Returns true if the string was modified in place (OBJECT ENCODING "raw"). */
  isRaw(entry: Entry): boolean {
    return (this.#flags(entry) & RECORD.raw) !== 0;
  }

  /**
   * Returns the 32-bit flags that a memcached client stored with a string, or 0 if there are none.
   */
  tag(entry: Entry): number {
    if (this.isMerged(entry)) return this.store.kernel.counterTag(entry) >>> 0;
    if (!isTagged(this.store, entry)) return 0;
    return this.store.memory.data.getUint32(this.valuePointer(entry) + this.length(entry), true);
  }

  /** Returns the size of the entry's record in bytes. */
  recordBytes(entry: Entry): number {
    return this.store.records.size(this.store.memory.words, entry);
  }

  #flags(entry: Entry): number {
    return flagsOf(this.store, entry);
  }

  #key(entry: Entry): number {
    return this.store.records.key(this.store.memory.words, entry);
  }

  #keyLength(entry: Entry): number {
    return this.store.records.keyLength(this.store.memory.words, entry);
  }
}
