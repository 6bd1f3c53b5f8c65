/** What the record of an entry says of it, and where its key and value are. */
import { latin1 } from "../base/latin1.ts";
import { RECORD } from "./kernel/kernel.ts";
import { COLLECTION, encodingOf, KIND, listEncoding, TYPE_NAMES } from "./kernel/kernel-types.ts";
import { flagsOf, isTagged, stampTime } from "./records.ts";
import type { Entry, Table } from "./table.ts";

export class EntryReader {
  readonly index: number;
  readonly #store: Table;

  constructor(store: Table, index: number) {
    this.#store = store;
    this.index = index;
  }

  /** Whether the entry is a host object. */
  isObject(entry: Entry): boolean {
    return (this.#flags(entry) & RECORD.object) !== 0;
  }

  /** Returns true if replicas merge the entry part by part (assembly/kernel/records/state.ts). */
  isMerged(entry: Entry): boolean {
    const { hasRingKernel, memory } = this.#store;
    return hasRingKernel && (memory.words[(entry + 4) >>> 2]! & MERGED) !== 0;
  }

  /** Redis's name of the entry's type. */
  type(entry: Entry): (typeof TYPE_NAMES)[number] {
    if (!this.isObject(entry)) return "string";

    return TYPE_NAMES[this.#store.memory.bytes[this.valuePointer(entry)]! & COLLECTION.kindMask]!;
  }

  /** Redis's name of how the collection of an entry is represented. */
  encoding(entry: Entry): string {
    const { listListpackSize, memory, types } = this.#store;

    if (this.type(entry) !== "list") return encodingOf(memory.bytes, this.valuePointer(entry));
    types.collectionOpen(this.index, this.#key(entry), this.#keyLength(entry));
    const bytes = this.length(entry) + types.collectionBytes(entry);
    return listEncoding(types.collectionSize() >>> 0, bytes, listListpackSize);
  }

  /** Bytes that the value of an entry takes beside its record. */
  objectBytes(entry: Entry): number {
    if (!this.isObject(entry)) return 0;
    return this.#store.types.collectionBytes(entry);
  }

  /** Length of a string value in bytes. */
  length(entry: Entry): number {
    return this.#store.records.valueLength(this.#store.memory.words, entry);
  }

  /** Address of a string value. */
  valuePointer(entry: Entry): number {
    return this.#key(entry) + this.#keyLength(entry);
  }

  /**
   * The bytes of a string value where they are: valid until the next write; writing into it must be
   * followed by changed().
   */
  value(entry: Entry): Uint8Array<ArrayBuffer> {
    const start = this.valuePointer(entry);
    return this.#store.memory.bytes.subarray(start, start + this.length(entry));
  }

  /** The key of an entry, copied. */
  key(entry: Entry): Uint8Array<ArrayBuffer> {
    const start = this.#key(entry);
    return this.#store.memory.bytes.slice(start, start + this.#keyLength(entry));
  }

  /** The key of an entry where it is: valid until the next write, and not to be changed. */
  keyView(entry: Entry): Uint8Array<ArrayBuffer> {
    const start = this.#key(entry);
    return this.#store.memory.bytes.subarray(start, start + this.#keyLength(entry));
  }

  /** The key of an entry as text, one character per byte. */
  keyText(entry: Entry): string {
    return latin1(this.#store.memory.bytes, this.#key(entry), this.#keyLength(entry));
  }

  /** When the entry expires, in ms since the epoch; 0: never. */
  expiry(entry: Entry): number {
    const words = this.#store.memory.words;
    const place = this.#store.records.expiry(words, entry) >>> 2;
    return place === 0 ? 0 : words[place + 1]! * 0x10000 + (words[place]! >>> 16);
  }

  /**
   * The stamp of the entry's last write: equal stamps, equal values, but for fields of hashes that
   * have expired since.
   */
  stamp(entry: Entry): bigint {
    return stampTime(this.#store, entry);
  }

  /** Whether it is a hash with fields that expire. */
  hasExpiringFields(entry: Entry): boolean {
    const { memory } = this.#store;
    if (!this.isObject(entry)) return false;
    const value = this.valuePointer(entry);
    const what = memory.bytes[value]! & (COLLECTION.kindMask | COLLECTION.large);
    if (what !== (KIND.hash | COLLECTION.large)) return false;
    return memory.data.getUint32(value + COLLECTION.scores, true) !== 0;
  }

  /**
   * Differs when the value does: the stamp, and of a hash with fields that expire how many there
   * are still.
   */
  version(entry: Entry): bigint | string {
    const stamp = this.stamp(entry);
    if (!this.hasExpiringFields(entry)) return stamp;
    const size = this.valuePointer(entry) + COLLECTION.size;
    return `${stamp}:${this.#store.memory.data.getUint32(size, true)}`;
  }

  /** Seconds since the last access. */
  idleSeconds(entry: Entry): number {
    const { memory, records } = this.#store;
    const access = memory.words[(entry + records.access) >>> 2]! >>> 8;
    const clock = Math.floor(this.#store.now / 1000) & 0xffffff;
    return (clock - access) & 0xffffff;
  }

  /** Whether the string has been changed in place (OBJECT ENCODING "raw"). */
  isRaw(entry: Entry): boolean {
    return (this.#flags(entry) & RECORD.raw) !== 0;
  }

  /**
   * The tag of a string: 32 bits that a memcached client has given with the value, 0 where none
   * has.
   */
  tag(entry: Entry): number {
    if (!isTagged(this.#store, entry)) return 0;
    return this.#store.memory.data.getUint32(this.valuePointer(entry) + this.length(entry), true);
  }

  /** Bytes that the entry's record takes. */
  recordBytes(entry: Entry): number {
    return this.#store.records.size(this.#store.memory.words, entry);
  }

  #flags(entry: Entry): number {
    return flagsOf(this.#store, entry);
  }

  #key(entry: Entry): number {
    return this.#store.records.key(this.#store.memory.words, entry);
  }

  #keyLength(entry: Entry): number {
    return this.#store.records.keyLength(this.#store.memory.words, entry);
  }
}

/** A bit in the size of a ring's record. */
const MERGED = 2;
